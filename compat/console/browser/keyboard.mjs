// The console can be used with the keyboard alone, on the data of TestPages.

import assert from 'node:assert/strict';
import {inBrowser} from './support.mjs';

function focused(page) {
  return page.evaluate(() => {
    const element = document.activeElement;
    const name = element.labels?.[0]?.textContent ?? element.ariaLabel ?? element.textContent;
    return {name, tag: element.tagName, visible: getComputedStyle(element).outlineStyle !== 'none'};
  });
}

async function tabTo(page, pattern, key = 'Tab') {
  for (let presses = 0; presses < 100; presses++) {
    await page.keyboard.press(key);
    const {name, tag, visible} = await focused(page);
    assert.ok(visible || tag === 'BODY', `the focus on "${name}" is invisible`);
    if (tag !== 'BODY' && pattern.test(name)) return;
  }
  assert.fail(`${key} does not reach ${pattern}`);
}

await inBrowser(async (visit, page) => {
  const activate = async (pattern, key) => {
    await tabTo(page, pattern, key);
    await visit.after(() => page.keyboard.press('Enter'));
  };
  await visit.load('overview');
  await tabTo(page, /^Skip to content$/);
  await page.keyboard.press('Enter');
  assert.equal((await focused(page)).tag, 'MAIN');

  for (const title of ['Doctor', 'Encryption', 'Backups', 'Leases', 'Watches', 'Latency', 'Space']) {
    await activate(new RegExp(`^${title}$`), 'Shift+Tab');
    assert.deepEqual(await focused(page), {name: title, tag: 'H1', visible: false});
  }
  await activate(/^History$/);
  assert.equal((await focused(page)).name, 'History');
  await activate(/^pods /);
  await visit.see('By namespace');

  await activate(/^Keys$/, 'Shift+Tab');
  await tabTo(page, /^Keys that start with$/);
  await page.keyboard.type('/registry/pods/shop/w');
  await visit.after(() => page.keyboard.press('Enter'));
  await activate(/^web-0$/);
  await tabTo(page, /^Compare with$/);
  await visit.after(() => page.keyboard.press('ArrowDown'));
  await visit.see('Changes from revision');
  assert.equal((await focused(page)).name, 'Compare with');
  await tabTo(page, /^\s*managedFields \(/);
  await page.keyboard.press('Enter');
  await page.getByText('f:Running').waitFor();

  // A refresh changes the row of a lease, and must leave the focus on its link.
  await activate(/^Leases$/, 'Shift+Tab');
  await tabTo(page, /^[0-9a-f]{16}$/);
  const row = () => page.locator('tbody').innerHTML();
  for (const before = await row(); await row() === before;) await page.waitForResponse(/api\/leases/);
  assert.equal((await focused(page)).tag, 'A');
});
