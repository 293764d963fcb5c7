// An empty store and an alarm; then auth is enabled, and later the role revoked, while a page is open.

import assert from 'node:assert/strict';
import {clientUrl, inBrowser} from './support.mjs';

async function call(method, request, token) {
  const response = await fetch(`${clientUrl}/v3/${method}`,
    {method: 'POST', body: JSON.stringify(request), headers: token ? {authorization: token} : {}});
  assert.equal(response.status, 200, method);
  return response.json();
}

await inBrowser(async (visit, page) => {
  await visit.load('doctor');
  for (const [title, text] of Object.entries({Overview: /(instance|leader)\s*this member/, Latency: 'None in this time range',
    Space: 'Nothing to show', Watches: 'No watches', Leases: 'No leases', Backups: 'Backups are off',
    Encryption: 'Encryption at rest is off', Doctor: 'Findings', History: 'No change matches', Keys: 'No keys'})) {
    await visit.follow(title);
    await visit.see(text);
  }
  const alarm = {memberID: '1', alarm: 'NOSPACE'};
  await call('maintenance/alarm', {...alarm, action: 'ACTIVATE'});
  await visit.follow('Overview');
  await visit.see('has raised the NOSPACE alarm');
  await visit.screenshot('alarm');
  await visit.checkAccessibility();
  await call('maintenance/alarm', {...alarm, action: 'DEACTIVATE'});
  await visit.follow('Keys');
  assert.deepEqual(visit.problems, []);

  await call('auth/role/add', {name: 'root'});
  for (const user of ['root', 'admin']) {
    await call('auth/user/add', {name: user, password: 'päss word'});
    await call('auth/user/grant', {user, role: 'root'});
  }
  await call('auth/enable', {});
  const logIn = async (user, password) => {
    await page.locator('input[name=user]:focus').waitFor();
    assert.equal(await page.getByRole('link', {name: 'Keys'}).count(), 0);
    await page.keyboard.type(user);
    await page.keyboard.press('Tab');
    await page.keyboard.type(password);
    await page.keyboard.press('Enter');
  };
  await logIn('admin', 'wrong');
  await visit.see('Invalid user name or password');
  await visit.screenshot('login');
  await visit.checkAccessibility();
  await page.keyboard.type('päss word');
  await page.keyboard.press('Enter');
  await visit.see('No keys');
  await page.reload();
  await visit.see('No keys');

  const {token} = await call('auth/authenticate', {name: 'root', password: 'päss word'});
  await call('auth/user/revoke', {name: 'admin', role: 'root'}, token);
  await visit.see('requires a user with the root role');
  await logIn('root', 'päss word');
  await visit.see('No keys');
  await page.getByRole('button', {name: 'Log out'}).click();
  await visit.see('Log in');
  assert.equal(await page.evaluate(() => sessionStorage.length), 0);

  // Chromium logs each refused request.
  visit.problems = visit.problems.filter((problem) => !/status of 40[13]/.test(problem));
});
