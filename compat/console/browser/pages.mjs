// Every page shows the data of TestPages and passes axe, in light and dark.

import assert from 'node:assert/strict';
import {inBrowser} from './support.mjs';

const POD = 'key?key=/registry/pods/shop/web-0';

/** Waits until the first chart has a value in each of its lines. */
function chartHasData(page) {
  return page.waitForFunction(() => window.Chart.getChart(document.querySelector('canvas'))
    ?.data.datasets.every((line) => line.data.some((point) => point.y > 0)));
}

/** `text` is hidden until the fold is opened. Leaves it closed. */
async function checkFold(page, summary, text) {
  for (const open of [false, true]) {
    assert.equal((await page.locator('.value').innerText()).includes(text), open, text);
    await page.getByText(summary, {exact: true}).click();
  }
}

const PAGES = {
  async overview(visit, page) {
    await visit.open('overview');
    await visit.see('healthy', /leader/, /m1.*m2|m2.*m1/s, /Keys\s*4,1\d\d/, 'of the 128.0 MiB quota', 'this member', 'connected');
    await chartHasData(page);
  },
  async latency(visit, page) {
    await visit.open('latency');
    await visit.see(...['Writes', 'Reads', 'Log sync', 'Apply'].map((name) => new RegExp(`${name}\\s*[1-9][\\d,.]*\\s+m?s`)));
    await chartHasData(page);
  },
  async space(visit, page) {
    await visit.open('space');
    await visit.see('Quotas', '521 of 900');
    await visit.see('customresourcedefinitions', /events.*2,400/s, 'kube-scheduler');
    const area = async (name) => {
      const box = await page.locator(`a.tile[title^="${name}:"]`).boundingBox();
      return box.width * box.height;
    };
    const report = await page.evaluate(async () => (await fetch('api/space')).json());
    const size = (name) => report.resources.filter((each) => each.name === name).map((each) => each.bytes + each.history_bytes)[0];
    const distortion = await area('pods') / await area('secrets') / (size('pods') / size('secrets'));
    assert.ok(Math.abs(distortion - 1) < 0.02, `areas are off by a factor of ${distortion}`);
  },
  async namespaces(visit, page) {
    await visit.open('space');
    await visit.after(() => page.locator('a.tile[title^="pods:"]').click());
    await visit.see('By namespace', 'payments', /Keys\s*521/);
  },
  async keys(visit) {
    await visit.open('space?resource=applications.argoproj.io');
    await visit.follow('shop');
    await visit.see(/argoproj.io\/\s*applications\/\s*shop\//, 'application-');
    await visit.follow('registry/');
    await visit.see(/events\/\s*2,400/, /pods\/\s*521/);
  },
  async value(visit, page) {
    await visit.open(POD);
    await visit.see('Kubernetes Protobuf', 'image: shop/web:1.5.0', 'nodeName: node-7');
    await checkFold(page, 'managedFields (7 lines)', 'manager: kubelet');
  },
  async diff(visit, page) {
    await visit.open(POD);
    await visit.after(() => page.getByRole('link', {name: /^Diff/}).click());
    assert.deepEqual(await page.locator('del:visible, ins:visible').allTextContents(),
      ['-       image: shop/web:1.4.0', '+       image: shop/web:1.5.0', '-   phase: Pending', '+   phase: Running']);
    await checkFold(page, 'managedFields (2 changed lines)', '+           f:Running: {}');
  },
  async deleted(visit) {
    await visit.open('keys?prefix=/registry/');
    for (const name of ['Deleted', 'example.com/', 'widgets/', 'shop/']) await visit.follow(name);
    await visit.see('Deleted at revision', 'old');
  },
  async 'deleted-value'(visit, page) {
    await visit.follow('old');
    await visit.see(/shop\/old\s*deleted/);
    assert.match(await page.locator('.value').innerText(), /"name": "old".*not folded/s);
    await checkFold(page, 'managedFields (5 lines)', '"manager": "argocd"');
    await visit.after(() => page.getByRole('link', {name: /^Diff/}).click());
    await checkFold(page, 'managedFields (2 changed lines)', '"manager": "helm"');
  },
  async secret(visit, page) {
    await visit.open('key?key=/registry/secrets/shop/db');
    await visit.see('Values of Secrets are never sent');
    assert.doesNotMatch(await page.content(), /CANARY/);
  },
  async history(visit, page) {
    await visit.open('history');
    await page.getByLabel('Namespace').fill('shop');
    await page.getByLabel('Resource').fill('widget');
    await visit.after(() => page.getByRole('button', {name: 'Show'}).click());
    await visit.see(/deleted\s*widgets.example.com\/old in shop/, 'These are from the backup');
    await page.getByText('Command').first().click();
    await visit.see(/keelson undo widgets.example.com\/old -n shop --to-revision=\d+ --backup-url=/);
  },
  async watches(visit, page) {
    await visit.open('watches');
    await visit.see(/Watches\s*13/, '/registry/minions/', '127.0.0.1:', 'synced');
    await page.getByLabel('Filter').fill('/pods/');
    assert.equal(await page.locator('tbody tr').count(), 1);
    await page.getByLabel('Filter').fill('');
  },
  async leases(visit) {
    await visit.open('leases');
    await visit.see('1 lease', '1 h 1 min');
  },
  async lease(visit, page) {
    await visit.open('leases');
    await visit.after(() => page.locator('td a').click());
    await visit.see(/Keys\s*2,400/, '/registry/events/');
  },
  async backups(visit) {
    await visit.open('backups');
    await visit.see(/Revision [1-9]/, /Full backups\s*[1-9]/, /Written by\s*m\d/);
  },
  async encryption(visit, page) {
    await visit.open('encryption');
    await visit.see(/\/registry\/secrets\/\s*encrypted/, 'secretbox/key-2026/');
    await page.getByRole('button', {name: 'Count stored values'}).click();
    await visit.see('In the last checkpoint');
  },
  async doctor(visit) {
    await visit.open('doctor');
    await visit.see('quorum', /Passed\s*[1-9]/);
  },
};

await inBrowser(async (visit, page) => {
  for (const colorScheme of ['light', 'dark']) {
    await page.emulateMedia({colorScheme});
    await visit.load('overview');
    for (const [name, show] of Object.entries(PAGES)) {
      await show(visit, page);
      assert.deepEqual(await page.locator('[role=alert] > *').allTextContents(), [], name);
      await visit.screenshot(`${name}-${colorScheme}`);
      await visit.checkAccessibility(colorScheme === 'dark' && ['color-contrast', 'link-in-text-block']);
    }
  }
  await page.setViewportSize({width: 400, height: 800});
  for (const [name, path] of [['overview', 'overview'], ['space', 'space'], ['value', POD]]) {
    await visit.open(path);
    await visit.screenshot(`${name}-narrow`);
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= window.innerWidth), `${name} scrolls sideways`);
  }
});
