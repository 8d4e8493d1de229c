// The JavaScript rules of tests/lint, which sets NODE_PATH to the directory with these modules.
const { browser, node } = require('globals');

module.exports = [
	require('@eslint/js').configs.recommended,
	{ languageOptions: { globals: browser } },
	{ files: ['tests/**'], languageOptions: { globals: node } },
];
