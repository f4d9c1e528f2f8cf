/** Says how long an invoice can still be paid, such as `14:44 left`. */
export function timeLeftText(seconds: number): string {
  const [minutes, hours] = [Math.floor(seconds / 60), Math.floor(seconds / 3_600)];
  if (hours >= 48) return `${Math.floor(hours / 24)} days left`;
  return hours > 0 ? `${hours} h ${minutes % 60} min left` : `${minutes}:${String(seconds % 60).padStart(2, '0')} left`;
}
