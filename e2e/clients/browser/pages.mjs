// Every page of the console, for the sweep and for pictures. A page has a `path`, or is reached from an earlier one (`from`)
// by the first link that the selector `follow` finds. The consortium is the sample, with a transaction in group 1.
export const pages = [
  { name: 'overview', path: '/' },
  { name: 'network', path: '/network' },
  { name: 'group', path: '/network/groups/1' },
  { name: 'node', from: 'network', follow: 'main a[href^="/network/nodes/"]' },
  { name: 'certificates', path: '/certificates' },
  { name: 'bridges', path: '/bridges' },
  { name: 'not-found', path: '/nowhere' },

  // The explorer
  { name: 'blocks', path: '/groups/1/blocks' },
  { name: 'block', from: 'blocks', follow: '#blocks tbody a' },
  { name: 'transactions', path: '/groups/1/transactions' },
  { name: 'transaction', from: 'transactions', follow: '#transactions tbody a' },
  { name: 'account', from: 'transactions', follow: '#transactions tbody a[href*="/address/"]' },
  { name: 'contracts', path: '/groups/1/contracts' },
  { name: 'token', from: 'contracts', follow: '#deployed a[href*="/token/"]' },
  { name: 'events', path: '/groups/1/address/0x0000000000000000000000000000000000001100?show=events' },
  { name: 'read', path: '/groups/1/address/0x0000000000000000000000000000000000001008?show=read&function=queryThreshold()' },
  { name: 'tables', path: '/groups/1/tables' },
  { name: 'all-events', path: '/groups/1/events' },
  { name: 'permissions', path: '/groups/1/permissions' },
  { name: 'connect', path: '/groups/1/connect' },
  { name: 'search', path: '/search?q=node' },

  // Votes
  { name: 'approvals', path: '/approvals' },
  { name: 'history', path: '/history' },
];
