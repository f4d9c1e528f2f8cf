/** Returns an object that is `target` in all but these methods. */
export function overriding<T extends object>(target: T, methods: Partial<T>): T {
  return new Proxy(target, {
    get(_, key): unknown {
      if (Object.hasOwn(methods, key)) return methods[key as keyof T];
      const value: unknown = Reflect.get(target, key);
      return typeof value === 'function' ? value.bind(target) : value;
    },
    // An override calls the target's method, so a wrapper of the override must not take that method's place.
    set: (_, key, value) => Reflect.set(Object.hasOwn(methods, key) ? methods : target, key, value),
  });
}
