// Shows what one company's backend knows, and sends it the forms. The address names the company, as in #carrier.
const COMPANIES = [...document.querySelectorAll('nav a')].map((link) => link.hash.slice(1));
// Any site can link to this page, so the address may only choose among the companies.
const company = () => COMPANIES.find((it) => location.hash === `#${it}`) ?? COMPANIES[0];
const euros = (amount) => `€${BigInt(amount).toLocaleString('en')}`;
// Other companies write what the ledger contains, so all its text is escaped.
const escaped = (text) => String(text).replace(/[&<>"']/g, (it) => `&#${it.charCodeAt(0)};`);
const button = (action, label) => `<button name="action" value="${action}">${label}</button>`;

// The contracts serve any account, so the parties are read from the events and never assumed.
const party = (view, account) => (view.companies[account] ? `the ${view.companies[account]}` : escaped(account));

function card(title, state, events, body) {
  const steps = events.map((it) => `<li>${it.name} <small>block ${it.block}</small></li>`).join('');
  return `<article><span class="state ${events.at(-1).name}">${state}</span><h3>${title}</h3>${body}<ol>${steps}</ol></article>`;
}

function billCard(view, events) {
  const { bill, goods, documentHash } = events[0].args;
  const last = events.at(-1);
  // A holder can also transfer a bill without a sale.
  const holder = view.events.findLast((it) => it.name === 'Transfer' && it.args.tokenId === bill).args.to;
  let body = `<p class="subject">${escaped(goods)}</p><p><small>Hash of the document</small><code>${documentHash}</code></p>`;
  if (company() === 'exporter' && view.companies[holder] === 'exporter') {
    body += `<form><input type="hidden" name="bill" value="${bill}">
      <label>Price in euros <input name="price" type="number" min="1" value="84500" required></label>
      ${button('offer', 'Offer in private')}</form>`;
  }
  if (last.name === 'Delivered') {
    body += `<p><a href="${company()}/proofs/${last.hash}" download="bill-${bill}.proof">Download the proof for customs</a></p>`;
  }
  const state = last.name === 'Locked' ? 'Locked until it is paid for' : `Held by ${party(view, holder)}`;
  return card(`Bill ${bill}`, state, events, body);
}

function saleCard(view, events) {
  const { name, args: { sale, terms } } = events.at(-1);
  const [seller, buyer] = [party(view, terms.seller), party(view, terms.buyer)];
  const isOwn = (account) => view.companies[account] === company();
  let body = `<p class="subject">${euros(terms.price)} for bill ${terms.bill}</p><p><small>From ${seller} to ${buyer}</small></p>`;
  if ((isOwn(terms.seller) || isOwn(terms.buyer)) && ['Offered', 'Accepted'].includes(name)) {
    const accept = isOwn(terms.buyer) && name === 'Offered' ? button('accept', 'Accept and pay') : '';
    body += `<form><input type="hidden" name="sale" value="${sale}">${accept}${button('cancel', 'Cancel')}</form>`;
  }
  const states = { Offered: `Offered to ${buyer}`, Accepted: 'Accepted, money reserved', Paid: `Paid to ${seller}` };
  return card(`Sale ${sale}`, states[name] ?? name, events, body);
}

/** Returns a card for each bill or sale, newest first. */
function cards(view, key, toCard) {
  const histories = Map.groupBy(view.events.filter((it) => key in it.args), (it) => it.args[key]);
  // The backend sends only the newest events, so an old history may lack its beginning.
  const complete = [...histories.values()].filter(([first]) => ['Issued', 'Offered'].includes(first.name));
  return complete.reverse().map((events) => toCard(view, events)).join('') || `<p>There is no ${key} yet.</p>`;
}

function dealPanel(view) {
  const { balance, problem, isInDeal } = view;
  const answer = problem && `<code>${escaped(problem)}</code>`;
  if (!isInDeal) return `<article class="refusal"><h3>The ${company()} cannot read this ledger</h3><p>Its node answers:</p>${answer}</article>`;
  const summary = problem ? `The node is not available: ${answer}` : `Your balance is <b>${euros(balance)}</b>`;
  return `<article>${summary}</article>${cards(view, 'sale', saleCard)}`;
}

/** Replaces an element's content only if it has changed, so that a refresh does not disturb typing. */
function show(id, html) {
  const element = document.getElementById(id);
  if (element.shown !== html) element.innerHTML = element.shown = html;
}

async function refresh() {
  const asked = company();
  for (const link of document.querySelectorAll('nav a')) link.ariaCurrent = link.hash === `#${asked}`;
  for (const form of document.querySelectorAll('[data-company]')) form.hidden = form.dataset.company !== asked;
  const view = await fetch(`${asked}/view`).then((it) => it.json()).catch(() => null);
  if (asked !== company()) return;
  if (!view) return show('notice', 'The backend does not answer.');
  const { outcome } = view.lastCall ?? { outcome: 'success' };
  show('notice', outcome === 'success' ? '' : escaped(outcome ?? 'Sending…'));
  show('trade', cards(view, 'bill', billCard));
  show('deal', dealPanel(view));
  document.body.dataset.shows = asked;
}

addEventListener('submit', async (event) => {
  event.preventDefault();
  const address = `${company()}/actions/${crypto.randomUUID()}`;
  const form = Object.fromEntries(new FormData(event.target, event.submitter));
  if (form.document) {
    form.document = `0x${new Uint8Array(await crypto.subtle.digest('SHA-256', await form.document.bytes())).toHex()}`;
  }
  let response;
  while (!(response = await fetch(address, { method: 'PUT', body: JSON.stringify(form) }).catch(() => null))) {
    await new Promise((resolve) => setTimeout(resolve, 1000));
  }
  if (!response.ok) alert(await response.text());
  refresh();
});
addEventListener('hashchange', refresh);
setInterval(refresh, 1000);
refresh();
