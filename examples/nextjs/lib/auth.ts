// A login without passwords, for trying the shop. Replace it with your own; cartd needs only the customer's id.
import { cookies } from 'next/headers';
import { db } from './db';
import { secure } from './settings';

type Customer = { id: string; name: string };

export async function currentCustomer() {
  const session = (await cookies()).get('session')?.value ?? '';
  return db().prepare('SELECT c.* FROM sessions s JOIN customers c ON c.id = s.customer_id WHERE s.id = ?').get(session) as Customer | undefined;
}

export async function startSession(name: string) {
  const session = crypto.randomUUID();
  db().prepare('INSERT OR IGNORE INTO customers VALUES (?, ?)').run(crypto.randomUUID(), name);
  db().prepare('INSERT INTO sessions SELECT ?, id FROM customers WHERE name = ?').run(session, name);
  (await cookies()).set('session', session, { httpOnly: true, sameSite: 'lax', secure });
}

export async function endSession() {
  const jar = await cookies();
  db().prepare('DELETE FROM sessions WHERE id = ?').run(jar.get('session')?.value ?? '');
  jar.delete('session');
}
