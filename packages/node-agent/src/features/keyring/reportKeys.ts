/** Shows in the status when the agents encrypt with different keys. */
import { type ClusterKeyring, Membership } from "@coterie/membership"
import { Duration, Effect } from "effect"

import { diagnosisOf } from "../../runtime/status/core/problemChanges.ts"
import { Status } from "../../runtime/status/Status.ts"
import { mixedKeys } from "./core/mixedKeys.ts"

/** Registers the source of that problem. */
export const reportKeys = Effect.fnUntraced(function* (keyring: ClusterKeyring) {
  const { members } = yield* Membership
  const problems = Effect.map(keyring.list, mixedKeys)
  // Every agent asks all others, so a large cluster looks less often: an agent answers at most one call a second.
  const rest = Effect.flatMap(members, ({ length }) => Effect.sleep(Duration.seconds(Math.max(60, length))))
  yield* (yield* Status).reportProblems("keys", {
    read: Effect.map(problems, (found) => ({ problems: found })),
    watch: (report) =>
      rest.pipe(
        Effect.andThen(problems),
        Effect.flatMap((found) => report(diagnosisOf(found))),
        Effect.forever
      )
  })
})
