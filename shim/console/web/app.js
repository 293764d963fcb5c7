// Checks access, fills the sidebar, and shows the page that the address names.

import {forgetSession, get, hasSession, logOut} from './api.js';
import {byId, h, update} from './dom.js';
import {loginForm, unavailable} from './login.js';
import {showBackups} from './pages/backups.js';
import {showDoctor} from './pages/doctor.js';
import {showEncryption} from './pages/encryption.js';
import {showHistory} from './pages/history.js';
import {showKey} from './pages/key.js';
import {showKeys} from './pages/keys.js';
import {showLatency} from './pages/latency.js';
import {showLease, showLeases} from './pages/leases.js';
import {showOverview} from './pages/overview.js';
import {showSpace} from './pages/space.js';
import {showWatches} from './pages/watches.js';
import {updates, View} from './view.js';
import {badge, button, href} from './widgets.js';

/** @typedef {{name: string, title: string, show: (view: View) => Promise<void>, parent?: string}} Page */
/** @type {[Page, ...Page[]]} */
const PAGES = [
  {name: 'overview', title: 'Overview', show: showOverview},
  {name: 'latency', title: 'Latency', show: showLatency},
  {name: 'space', title: 'Space', show: showSpace},
  {name: 'keys', title: 'Keys', show: showKeys},
  {name: 'key', title: 'Key', show: showKey, parent: 'keys'},
  {name: 'history', title: 'History', show: showHistory},
  {name: 'watches', title: 'Watches', show: showWatches},
  {name: 'leases', title: 'Leases', show: showLeases},
  {name: 'lease', title: 'Lease', show: showLease, parent: 'leases'},
  {name: 'backups', title: 'Backups', show: showBackups},
  {name: 'encryption', title: 'Encryption', show: showEncryption},
  {name: 'doctor', title: 'Doctor', show: showDoctor},
];

const main = byId('main');
/** Set while access is granted. @type {{member: string, sidebar: View} | undefined} */
let session;
/** @type {{page: Page, view: View} | undefined} */
let current;
let accessChecks = 0;

/** @param {boolean} moveFocus */
async function navigate(moveFocus) {
  if (!session) return;
  const [, name, query] = /^#\/(\w*)\??(.*)/.exec(location.hash) ?? [];
  const page = PAGES.find((each) => each.name === name) ?? PAGES[0];
  const view = new View(new URLSearchParams(query), checkAccess);
  const previous = current;
  const focusedId = document.activeElement?.id;
  current = {page, view};
  document.title = `${page.title} · ${session.member} · Keelson`;
  view.heading.textContent = page.title;
  for (const each of byId('pages').querySelectorAll('a')) {
    each.ariaCurrent = each.hash === href(page.parent ?? page.name) ? 'page' : null;
  }
  const reveal = () => {
    main.replaceChildren(view.root);
    const same = previous?.page === page && focusedId && document.getElementById(focusedId);
    if (same) same.focus();
    else if (moveFocus) view.heading.focus();
  };
  // Within a page the old content stays until the new is ready, which avoids flicker.
  main.firstElementChild?.setAttribute('aria-busy', 'true');
  if (previous?.page !== page) reveal();
  previous?.view.close();
  await view.attempt(() => page.show(view));
  if (view.signal.aborted) return;
  if (previous?.page === page) reveal();
  view.root.removeAttribute('aria-busy');
}

/** @param {string} member @param {string} user */
function openSidebar(member, user) {
  const sidebar = new View(new URLSearchParams(), checkAccess);
  const showHealth = (/** @type {Child} */ health) => update(byId('member'), h('strong', {}, member), health);
  showHealth(false);
  sidebar.poll(async () => {
    const status = await sidebar.get('status').catch((error) => {
      if (!sidebar.signal.aborted) showHealth(badge('critical', 'Unreachable'));
      throw error;
    });
    showHealth(status.problems.length > 0 ? badge('critical', 'Unhealthy') : badge('ok', 'Healthy'));
  });
  const label = () => (updates.paused ? 'Resume updates' : 'Pause updates');
  const pause = button(label(), () => {
    updates.paused = !updates.paused;
    pause.textContent = label();
  });
  byId('account').replaceChildren(pause);
  if (user) byId('account').append(h('p', {class: 'muted'}, `User: ${user}`));
  if (hasSession()) byId('account').append(button('Log out', () => logOut().then(checkAccess)));
  return sidebar;
}

// Removes all data from the screen before it asks, since access may have been withdrawn.
async function checkAccess() {
  const check = ++accessChecks;
  session?.sidebar.close();
  current?.view.close();
  session = current = undefined;
  for (const id of ['main', 'member', 'account']) byId(id).replaceChildren();
  byId('pages').hidden = true;
  document.title = 'Keelson';
  try {
    const access = await get('session');
    if (check !== accessChecks) return;
    if (access.granted) {
      if (!access.user) forgetSession();
      session = {member: access.member, sidebar: openSidebar(access.member, access.user)};
      byId('pages').hidden = false;
      await navigate(check > 1);
      return;
    }
    forgetSession();
    main.replaceChildren((access.can_log_in ? loginForm : unavailable)(access.reason, checkAccess));
  } catch (error) {
    main.replaceChildren(unavailable(error, checkAccess));
  }
  main.querySelector('input')?.focus();
}

byId('pages').append(...PAGES.filter((page) => !page.parent).map((page) => h('a', {href: href(page.name)}, page.title)));
byId('skip').addEventListener('click', (event) => {
  event.preventDefault();  // the fragment names the page
  main.focus();
});
window.addEventListener('hashchange', () => navigate(true));
// Charts take their colours when they are created.
matchMedia('(prefers-color-scheme: dark)').addEventListener('change', () => navigate(false));
checkAccess();
