// A watcher that uses Node's fs.watch, or chokidar.  See watchers.py.
'use strict';
const crypto = require('crypto');
const fs = require('fs');

const [library, ...directories] = process.argv.slice(2);

function reload(file) {
  if (!file.endsWith('.json')) return;
  let content;
  try {
    content = fs.readFileSync(file);
  } catch {
    return;
  }
  console.log(crypto.createHash('md5').update(content).digest('hex'), file);
}

if (library.startsWith('chokidar')) {
  // chokidar drops a change within 50 ms of another, so it sometimes misses a save on a disk.
  // It does not with awaitWriteFinish.
  const awaitWriteFinish = library === 'chokidar-await' && { stabilityThreshold: 200 };
  require('chokidar').watch(directories, { ignoreInitial: true, awaitWriteFinish })
    .on('add', reload).on('change', reload).on('ready', () => console.log('ready'));
} else {
  for (const directory of directories) {
    fs.watch(directory, (event, name) => reload(`${directory}/${name}`));
  }
  console.log('ready');
}
