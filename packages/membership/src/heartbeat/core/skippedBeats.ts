/** Which payloads a heartbeat omits, and when no heartbeat is sent at all. */

type Payloads<Payload> = Readonly<Record<string, Payload>>

/**
 * The JSON that one peer last acknowledged, by piggyback. It holds only piggybacks that allow their repeats to be
 * skipped.
 */
export type Acknowledged = ReadonlyMap<string, string>

/** The peer has answered a beat with these payloads. */
export const acknowledge = (
  before: Acknowledged | undefined,
  payloads: Payloads<unknown>,
  maySkipRepeats: (piggyback: string) => boolean
): Acknowledged => {
  const after = new Map(before)
  for (const [name, payload] of Object.entries(payloads)) {
    if (maySkipRepeats(name)) after.set(name, JSON.stringify(payload))
    else after.delete(name)
  }
  return after
}

/** Whether a peer that is not watched needs a beat in a ring: only if some payload is news to it. */
export const hasNews = (payloads: Payloads<unknown>, acknowledged: Acknowledged | undefined): boolean =>
  Object.keys(withoutRepeats(payloads, acknowledged)).length > 0

/**
 * What a beat over SWIM carries, or undefined if the beat is skipped. Repeats are sent only by chance; see
 * `beatChance`. `drawn` is uniform in [0, 1).
 */
export const swimBeat = <Payload>(
  payloads: Payloads<Payload>,
  acknowledged: Acknowledged | undefined,
  { drawn, repeats }: { readonly drawn: number; readonly repeats: number }
): Payloads<Payload> | undefined => {
  const carried = drawn < repeats ? payloads : withoutRepeats(payloads, acknowledged)
  return Object.keys(carried).length > 0 ? carried : undefined
}

const withoutRepeats = <Payload>(
  payloads: Payloads<Payload>,
  acknowledged: Acknowledged | undefined
): Payloads<Payload> =>
  Object.fromEntries(Object.entries(payloads).filter(([name, payload]) => !isRepeat(acknowledged?.get(name), payload)))

const isRepeat = (json: string | undefined, payload: unknown): boolean =>
  json !== undefined && json === JSON.stringify(payload)
