// Ends the process if Node.js is too old. Its syntax is old too, so that any version can run it.
if (parseInt(process.versions.node, 10) < 26) {
  var wanted = 'Runnel needs Node.js 26 or later (with npm); see https://nodejs.org';
  process.stderr.write(process.execPath + ' is Node.js ' + process.version + '. ' + wanted + '\n');
  process.exit(1);
}
