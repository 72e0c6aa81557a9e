// An OpenID Connect provider on loopback, which runs until it is killed. It prints `issuer URL` once it listens.
//
// Its client `indexer` gets access tokens, signed with RS256, for any resource and the scopes `audit` and `mail`.

import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';

import Provider from 'oidc-provider';

const server = createServer().listen(0, '127.0.0.1');
await once(server, 'listening');
const issuer = `http://127.0.0.1:${server.address().port}`;
const { privateKey } = generateKeyPairSync('rsa', { modulusLength: 2048 });

const provider = new Provider(issuer, {
  jwks: { keys: [privateKey.export({ format: 'jwk' })] },
  clients: [{ client_id: 'indexer', client_secret: 'secret', grant_types: ['client_credentials'], redirect_uris: [], response_types: [] }],
  ttl: { ClientCredentials: 3600 },
  features: {
    devInteractions: { enabled: false },
    clientCredentials: { enabled: true },
    resourceIndicators: {
      enabled: true,
      getResourceServerInfo: (_context, audience) => ({ audience, scope: 'audit mail', accessTokenFormat: 'jwt' }),
    },
  },
});
server.on('request', provider.callback());
console.log(`issuer ${issuer}`);
