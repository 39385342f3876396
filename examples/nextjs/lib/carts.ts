import { createCartHandler } from 'cartd-client/server';
import { notSavedForLater } from 'cartd-client/ui';
import { cookies } from 'next/headers';
import { currentCustomer } from './auth';
import { secure } from './settings';

export const carts = createCartHandler({
  url: process.env.CARTD_URL,
  apiKey: process.env.CARTD_API_KEY,
  currency: 'EUR',
  cookies,
  cookie: { secure },
  select: notSavedForLater,
  customer: async () => (await currentCustomer())?.id,
});
