// actions.js: creates, uploads, renames, deletes and rolls back files and directories.

import {get} from './api.js';
import {reviewAndCommit} from './commit.js';
import {resolveRevision, VERSION_HINT} from './compare.js';
import {ask, field, note} from './dom.js';
import {toBase64} from './encoding.js';
import {shownKey} from './keys.js';
import {attempt, select} from './widgets.js';
import {bytes, parentOf, pathField, pathOf, resolve, some, typedPath} from './words.js';

const CHANGE_SET_BYTES = 4 << 20;

/** @param {string} key */
const show = (key) => () => location.hash = `#/files/${key}`;

/** @param {string} directory */
export function askCreate(directory) {
  ask(`New in ${shownKey(directory)}`, [field('Name', 'name', {required: true}),
    select('Type', 'type', [['file', 'File'], ['directory', 'Directory']]),
  ], 'Continue', async ({name, type}) => {
    const key = resolve(directory, name.trim());
    const old = await get('entry', {path: key, content: false}).catch(() => null);
    if (old && (old.type === 'directory' || type === 'directory')) {
      throw new Error(`${shownKey(key)} already exists, and is a ${old.type}.`);
    }
    if (type === 'file') {
      location.hash = `#/edit/${key}`;
      return;
    }
    await reviewAndCommit({title: `Create ${shownKey(key)}`, verb: 'Create', done: show(key),
      body: {changes: [{...pathField(key), directory: true, parents: true, if_rev: 0}]}});
  });
}

/** @param {string} directory */
export function askUpload(directory) {
  /** @type {File[]} */
  let files = [];
  const onchange = (/** @type {{target: HTMLInputElement}} */ {target}) =>
    files = [...target.files ?? []];
  ask(`Upload to ${shownKey(directory)}`, [
    field('Files', 'files', {type: 'file', multiple: true, required: true, onchange}),
    note('The files are committed together, and replace files of the same name.'),
  ], 'Continue', async () => {
    const size = files.reduce((sum, file) => sum + file.size, 0);
    if (size > CHANGE_SET_BYTES) {
      throw new Error(`${files.length > 1 ? 'The files have' : `${files[0].name} has`} ` +
        `${bytes(size)}; the limit of one upload is ${bytes(CHANGE_SET_BYTES)}.`);
    }
    const changes = await Promise.all(files.map(async (file) => ({
      ...pathField(resolve(directory, file.name)),
      content_base64: toBase64(new Uint8Array(await file.arrayBuffer()))})));
    await reviewAndCommit({title: `Upload ${some(files.length, 'file')}`, verb: 'Upload',
      body: {changes}});
  });
}

/** @param {string} key */
export function askRename(key) {
  const title = `Rename ${shownKey(key)}`;
  ask(title, field('New path', 'path', {value: typedPath(pathOf(key)), required: true}),
    'Continue', ({path}) => {
      const target = resolve(parentOf(key), path.trim());
      return reviewAndCommit({title, verb: 'Rename', done: show(target),
        body: {changes: [{...pathField(target), ...pathField(key, 'from'), parents: true}]}});
    });
}

/** @param {string} key */
export function askDelete(key) {
  const title = `Delete ${shownKey(key)}`;
  attempt(title, () => reviewAndCommit({title, verb: 'Delete', tone: 'danger',
    done: show(parentOf(key)),
    body: {changes: [{...pathField(key), delete: true, recursive: true}]}}));
}

/** @param {string} key @param {number} [to] default: before the last change */
export function askRestore(key, to) {
  const title = `Roll back ${shownKey(key)}`;
  return attempt(title, () => reviewAndCommit({title, verb: 'Roll back', route: 'restore',
    body: {paths: [{...pathField(key), to}], content_only: !to || undefined}}));
}

/** govfsd finds the paths that the revision changed. @param {number} rev */
export const askUndo = (rev) => reviewAndCommit({title: `Undo revision ${rev}`, verb: 'Undo',
  route: 'restore', body: {revert: rev}});

/** @param {string} key */
export function askVersion(key) {
  ask(`Roll back ${shownKey(key)}`, [field('Version', 'version', {maxlength: 60}),
    note(`${VERSION_HINT} Leave it empty to undo the last change.`),
  ], 'Preview changes', async ({version}) => {
    await askRestore(key, await resolveRevision(version, key));
  });
}
