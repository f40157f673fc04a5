/** Finds out why a server gives no answer, also if it closes new connections at once. */
import { connect } from "node:net"

import { type SilenceCause, silenceOf } from "@coterie/election"
import { lookup } from "@coterie/membership/internal/sharedLookup"
import { Effect } from "effect"

import { endpointOf } from "./core/replies.ts"
import { ValkeyCommandFailed } from "./ValkeyClient.ts"

/** Fails again; where the connection broke without a known cause, with the server's own words if it has any. */
export const withGreeting = Effect.fnUntraced(function* (failure: ValkeyCommandFailed) {
  const { address, command, isRefusal } = failure
  const isUnexplained = !isRefusal && silenceOf(failure.detail).cause === "unknown"
  const detail = isUnexplained ? yield* readGreeting(address) : undefined
  return yield* detail === undefined ? failure : new ValkeyCommandFailed({ address, command, detail, isRefusal: true })
})

/**
 * The error that a server sends before it hangs up, such as at `maxclients`; undefined if it sends none within 200 ms.
 * A client that writes first mostly misses it, because the reset of the connection overtakes it.
 */
const readGreeting = (address: string): Effect.Effect<string | undefined> =>
  Effect.acquireUseRelease(
    Effect.sync(() => connect({ ...endpointOf(address), lookup })),
    (socket) =>
      Effect.callback<string | undefined>((resume) => {
        socket.once("data", (data) => resume(Effect.succeed(/^-(.{1,200})/.exec(String(data))?.[1])))
        socket.on("error", () => resume(Effect.undefined))
      }).pipe(Effect.timeoutOrElse({ duration: "200 millis", orElse: () => Effect.undefined })),
    (socket) => Effect.sync(() => socket.destroy())
  )

/** Why the server counts as not responding. */
export const causeOf = ({ detail, isRefusal }: ValkeyCommandFailed): SilenceCause => {
  if (/^(NOAUTH|NOPERM|WRONGPASS|ERR AUTH)\b/.test(detail)) return "login"
  if (detail.includes("cluster support disabled")) return "otherCluster"
  return isRefusal ? "unknown" : silenceOf(detail).cause
}
