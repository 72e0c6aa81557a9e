// An OpenID Connect provider at which people sign in to a shared console, and a proxy that ends TLS before that console.
//
//   node login.mjs HOST FOLDER    HOST is an address that pods can reach, and FOLDER has tls.crt and tls.key for it
//
// It prints `ready CONSOLE_URL ISSUER_URL`, reads the address of the console's Service from its input, and runs until it is killed.

import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request } from 'node:http';
import { createServer } from 'node:https';
import { createInterface } from 'node:readline';
import { pipeline } from 'node:stream';
import { text } from 'node:stream/consumers';

import Provider from 'oidc-provider';

const TEAMS = { alice: ['operators'], bob: ['auditors', 'mail'], carol: ['mail'], dave: ['traders'] };

const [host, folder] = process.argv.slice(2);
const tls = { cert: readFileSync(`${folder}/tls.crt`), key: readFileSync(`${folder}/tls.key`) };
const login = createServer(tls).listen(0, host);
const proxy = createServer(tls).listen(0, '127.0.0.1');
await Promise.all([once(login, 'listening'), once(proxy, 'listening')]);
const issuer = `https://${host}:${login.address().port}`;
const origin = `https://console.example:${proxy.address().port}`;

const provider = new Provider(issuer, {
  jwks: { keys: [generateKeyPairSync('rsa', { modulusLength: 2048 }).privateKey.export({ format: 'jwk' })] },
  clients: [{ client_id: 'althing', client_secret: 'a secret/+%', redirect_uris: [`${origin}/sign-in`] }],
  cookies: { keys: ['for this run'] },
  pkce: { required: () => true },
  claims: { openid: ['sub'], profile: ['name'], groups: ['groups'] },
  conformIdTokenClaims: false,
  features: { devInteractions: { enabled: false } },
  findAccount: (_context, sub) => ({
    accountId: sub,
    // A name such as bob-7 belongs to another person with the same teams.
    claims: () => ({ sub, name: sub[0].toUpperCase() + sub.slice(1), groups: TEAMS[sub.split('-')[0]] }),
  }),
});

// The provider's own pages for development would load a font from the internet.
async function interact(incoming, response) {
  const { params } = await provider.interactionDetails(incoming, response);
  if (incoming.method === 'GET') {
    response.setHeader('content-type', 'text/html');
    return response.end('<!DOCTYPE html><link rel="icon" href="data:,"><form method="post"><input name="login"><button>Sign in</button></form>');
  }
  const accountId = new URLSearchParams(await text(incoming)).get('login');
  const grant = new provider.Grant({ accountId, clientId: params.client_id });
  grant.addOIDCScope(params.scope);
  return provider.interactionFinished(incoming, response, { login: { accountId }, consent: { grantId: await grant.save() } });
}
const callback = provider.callback();
login.on('request', (incoming, response) => {
  if (!incoming.url.startsWith('/interaction/')) return callback(incoming, response);
  return interact(incoming, response).catch((error) => response.writeHead(400).end(error.message));
});
console.log(`ready ${origin} ${issuer}`);

const [service] = await once(createInterface({ input: process.stdin }), 'line');
proxy.on('request', (incoming, response) => {
  const { url: path, method, headers } = incoming;
  const upstream = request({ host: service, path, method, headers }, (answer) => {
    pipeline(answer, response.writeHead(answer.statusCode, answer.rawHeaders), () => {});
  });
  upstream.on('error', () => response.destroy());
  response.on('close', () => upstream.destroy());
  incoming.pipe(upstream);
});
