import { ponder } from 'ponder:registry';
import { calls, events } from 'ponder:schema';

ponder.on('Tally:Added', async ({ event, context }) => {
  await context.db.insert(events).values({ amount: Number(event.args.amount), status: event.transactionReceipt.status });
});

ponder.on('Tally.add()', async ({ event, context }) => {
  await context.db.insert(calls).values({ amount: Number(event.args[0]) });
});
