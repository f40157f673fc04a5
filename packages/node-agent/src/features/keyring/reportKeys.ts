/** Shows in the status when the agents encrypt with different keys. */
import { type ClusterKeyring, Membership } from "@coterie/membership"
import { Duration, Effect } from "effect"

import { Status } from "../../runtime/status/Status.ts"
import { mixedKeys } from "./core/rules.ts"

/** Registers the source of that problem. */
export const reportKeys = Effect.fnUntraced(function* (keyring: ClusterKeyring) {
  const { members } = yield* Membership
  const read = Effect.map(keyring.list, (rings) => ({ findings: mixedKeys.find(rings) }))
  // Every agent asks all others, so a large cluster looks less often: an agent answers at most one call a second.
  const rest = Effect.flatMap(members, ({ length }) => Effect.sleep(Duration.seconds(Math.max(60, length))))
  yield* (yield* Status).reportFindings("keys", {
    read,
    watch: (report) => rest.pipe(Effect.andThen(read), Effect.flatMap(report), Effect.forever)
  })
})
