import { lookup } from "node:dns/promises"

import { type Cause, Effect } from "effect"

/** Whether a listener on 0.0.0.0 would refuse every client of this host name. Fails if the name cannot be resolved. */
export const hasOnlyIpv6 = (name: string): Effect.Effect<boolean, Cause.UnknownError> =>
  Effect.tryPromise(async () => (await lookup(name, { all: true })).every(({ family }) => family === 6))
