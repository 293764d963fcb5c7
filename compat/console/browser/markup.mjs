// HTML in keys and values stays text on every page that shows it, and long keys can be opened.

import assert from 'node:assert/strict';
import {inBrowser} from './support.mjs';

// TestMarkupIsShownAsText has the same text.
const MARKUP = '<img src=x onerror="document.title=\'owned\'"><script>alert(1)</script>';
const KEY = `/${MARKUP}/\\x00\\xff#?&`;

await inBrowser(async (visit, page) => {
  const showsAsText = async (...texts) => {
    await visit.see(...texts);
    assert.equal(await page.locator('main img, main script').count(), 0);
    assert.notEqual(await page.title(), 'owned');
  };
  await visit.load('keys?prefix=/');
  const directory = `${MARKUP.slice(0, -'script>'.length)}`;  // up to the slash of the closing tag
  await showsAsText(directory);
  for (const name of [directory, 'script>/', '\\x00\\xff#?&']) await visit.follow(name);
  await showsAsText(KEY, `second ${MARKUP}`);
  await visit.after(() => page.getByRole('link', {name: /^Diff/}).click());
  await showsAsText(`- first ${MARKUP}`, `+ second ${MARKUP}`);
  await visit.screenshot('markup');
  await visit.after(() => page.getByRole('link', {name: /^[0-9a-f]{16}$/}).click());
  await showsAsText('Attached keys', KEY);
  for (const title of ['Watches', 'Space']) {
    await visit.follow(title);
    await showsAsText(KEY);
  }
  await visit.open(`keys?prefix=${encodeURIComponent(MARKUP)}`);
  await showsAsText(directory, 'No keys');

  // The Space page has only the start of a long key, and still leads to it.
  const openLongKey = async (parent) => {
    await visit.open('space');
    await visit.follow(new RegExp(`^/${parent}/k+…$`));
    await visit.follow(/^k+$/);
  };
  await openLongKey('long');
  await visit.see('of a long key');
  await openLongKey('longest');
  await visit.see('too long for the console');
  visit.problems = visit.problems.filter((problem) => !problem.includes('status of 431'));
});
