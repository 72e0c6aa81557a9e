// Keeps a page live, posts its forms and copies values. Every page can be read without it.
'use strict';

const root = document.documentElement;
root.classList.add('scripted');

// The cookie reaches every port of this host, so it only lets a browser read. The key for changes stays in this origin's storage.
if (location.hash.startsWith('#key=')) {
  localStorage.setItem('key', location.hash.slice('#key='.length));
  history.replaceState(null, '', location.pathname + location.search);
}

// By getAttribute, because a field named "id" hides the property of its form.
function keyOf(node) {
  if (node.nodeType !== Node.ELEMENT_NODE) return node.nodeName;
  const [id, key, name] = ['id', 'data-key', 'name'].map((it) => node.getAttribute(it));
  return [node.nodeName, id ?? key ?? name ?? node.classList[0]].join(' ');
}

// Changes `old` into `fresh` in place, so that focus, selection, scrolling and typed text stay.
function morph(old, fresh, keeps) {
  if (old.nodeType !== Node.ELEMENT_NODE) {
    if (old.nodeValue !== fresh.nodeValue) old.nodeValue = fresh.nodeValue;
    return;
  }
  if ((keeps && old.hasAttribute('data-keep')) || old.isEqualNode(fresh)) return;
  // The reader opens and closes details.
  const names = new Set([...old.getAttributeNames(), ...fresh.getAttributeNames()]);
  for (const name of ['open', 'data-copied']) names.delete(name);
  for (const name of names) {
    const value = fresh.getAttribute(name);
    if (value === null) old.removeAttribute(name);
    else if (value !== old.getAttribute(name)) old.setAttribute(name, value);
  }
  const children = [...fresh.childNodes];
  const coming = new Map();
  for (const key of children.map(keyOf)) coming.set(key, (coming.get(key) ?? 0) + 1);
  let at = old.firstChild;
  const drop = () => {
    const gone = at;
    at = at.nextSibling;
    gone.remove();
  };
  for (const child of children) {
    const key = keyOf(child);
    while (at && !coming.get(keyOf(at))) drop();
    coming.set(key, coming.get(key) - 1);
    if (at && keyOf(at) === key) {
      morph(at, child, keeps);
      at = at.nextSibling;
    } else {
      old.insertBefore(child, at);
    }
  }
  while (at) drop();
}

function mark(isLive) {
  const since = document.querySelector('#link time');
  if (!isLive && root.dataset.link !== 'lost' && since) since.textContent = new Date().toLocaleTimeString('en-GB');
  root.dataset.link = isLive ? 'live' : 'lost';
}

// Once the console has ended, any user of the machine can take its port. So a tab that has lost it, or that gets an answer
// without the name of its run, asks nothing more.
let isOver = false;
function end() {
  isOver = true;
  events?.close();
  mark(false);
  document.getElementById('notice').replaceChildren(document.getElementById('ended').content.cloneNode(true));
}

// Counts requests, so that a slow answer never replaces a newer one.
let asked = 0;
let running = 0;
let isDue = false;

async function load(address, options, keeps) {
  if (isOver) return;
  const number = ++asked;
  running++;
  try {
    const response = await fetch(address, options);
    const fresh = new DOMParser().parseFromString(await response.text(), 'text/html');
    if (number !== asked || isOver) return;
    // A refusal has no frame. One that comes by itself, as when the server is busy, leaves the page as it is.
    if (!fresh.getElementById('main')) {
      // Strangers get refusals too, so these do not name the run, and only their words are taken.
      const textContent = [...fresh.querySelectorAll('.callout :is(strong, p)')].map((it) => it.textContent).join(' · ');
      const callout = Object.assign(document.createElement('div'), { className: 'callout warning', textContent });
      if (!keeps) document.getElementById('notice').replaceChildren(callout);
      return;
    }
    if (fresh.documentElement.dataset.run !== root.dataset.run) return end();
    if (response.redirected) history.pushState(null, '', response.url);
    document.title = fresh.title;
    morph(document.body, fresh.body, keeps);
    if (events?.readyState === EventSource.OPEN) mark(true);
  } catch {
    mark(false);
  } finally {
    if (--running === 0 && isDue) refresh();
  }
}

function refresh() {
  isDue = running > 0;
  if (!isDue && document.body.hasAttribute('data-live')) load(location.href, {}, true);
}

// A browser has six connections to a host, so only visible tabs hold one.
let events;
function listen() {
  events?.close();
  if (isOver || document.hidden || !document.getElementById('link')) return;
  events = new EventSource('/events');
  events.onmessage = ({ data }) => {
    if (data !== root.dataset.run) return end();
    mark(true);
    refresh();
  };
  events.onerror = root.hasAttribute('data-shared') ? reconnect : end;
}

// Proxies in front of a shared console close long connections. Its address cannot change hands, so it may be asked again.
async function reconnect() {
  events.close();
  mark(false);
  await new Promise((resolve) => setTimeout(resolve, 2000));
  const response = await fetch('/session').catch(() => null);
  if (response?.status === 401) end();
  else listen();
}
document.addEventListener('DOMContentLoaded', listen);
document.addEventListener('visibilitychange', listen);
addEventListener('pagehide', () => events?.close());

let shown = location.pathname + location.search;
addEventListener('popstate', () => shown === location.pathname + location.search || location.reload());
document.addEventListener('submit', async (event) => {
  const form = event.target;
  if (form.getAttribute('method') !== 'post' || form.hasAttribute('data-plain')) return;
  event.preventDefault();
  if (root.dataset.busy) return;
  const body = new URLSearchParams(new FormData(form, event.submitter));
  const headers = { 'Althing-Key': localStorage.getItem('key') ?? '' };
  root.dataset.busy = 'true';
  await load(form.getAttribute('action') ?? location.href, { method: 'POST', body, headers }, false);
  delete root.dataset.busy;
  shown = location.pathname + location.search;
  const notice = document.getElementById('notice');
  if (notice.hasChildNodes()) notice.focus();
});

let typing;
document.addEventListener('input', ({ target: { form } }) => {
  if (!form?.hasAttribute('data-preview')) return;
  clearTimeout(typing);
  typing = setTimeout(() => {
    if (root.dataset.busy) return;
    shown = `${form.getAttribute('action') ?? location.pathname}?${new URLSearchParams(new FormData(form))}`;
    history.replaceState(null, '', shown);
    load(shown, {}, true);
  }, 150);
});

document.addEventListener('click', async ({ target }) => {
  const button = target.closest('[data-copy]');
  if (!button) return;
  await navigator.clipboard.writeText(button.dataset.copy);
  const said = document.getElementById('said');
  button.toggleAttribute('data-copied', true);
  said.textContent = said.dataset.copiedText;
  setTimeout(() => {
    button.removeAttribute('data-copied');
    said.textContent = '';
  }, 1500);
});

document.addEventListener('keydown', (event) => {
  if (event.key !== '/' || event.ctrlKey || event.metaKey || event.target.matches('input, textarea, select')) return;
  event.preventDefault();
  document.getElementById('search')?.focus();
});
