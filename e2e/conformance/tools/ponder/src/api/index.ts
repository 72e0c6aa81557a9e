import { db } from 'ponder:api';
import { calls, events } from 'ponder:schema';
import { Hono } from 'hono';

export default new Hono().get('/indexed', async (context) => context.json({
  events: await db.select().from(events).orderBy(events.amount),
  calls: await db.select().from(calls).orderBy(calls.amount),
}));
