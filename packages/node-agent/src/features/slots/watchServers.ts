/** Publishes which server this agent belongs to, and queries all servers on demand. */
import { Membership } from "@coterie/membership"
import { makeSteadyCache } from "@coterie/membership/internal/monotonicCache"
import { Context, Duration, Effect, Schedule } from "effect"

import { serverLabel } from "../../core/labels.ts"
import { type Client, clientFor } from "../../engines/valkey/driver/core/valkeyCommands.ts"
import { inspectCluster, ValkeyServers, ValkeySurvey } from "../../engines/valkey/driver/valkey.ts"
import { setLabel } from "../../peers/memberLabels.ts"

/** What the servers say about themselves. */
export type ServerWatch = Effect.Success<ReturnType<typeof watchServers>>

/** `coterie status` must answer in time while a server is frozen. */
const timeout = Duration.seconds(3)

/** A server that was reset or replaced has a new node id. */
const identifyInterval = Duration.seconds(2)

/** Runs until the scope closes. The first of `nodes` is the address of `backend.url`. */
export const watchServers = Effect.fnUntraced(function* (
  engine: Context.Context<ValkeyServers | ValkeySurvey>,

  { nodes: [address = ""], tls }: { readonly nodes: ReadonlyArray<string>; readonly tls?: unknown }
) {
  const membership = yield* Membership
  const servers = Context.get(engine, ValkeyServers)
  yield* setLabel(membership, serverLabel, address.slice(0, 256))
  yield* Effect.flatMap(servers.firstId, (id) => setLabel(membership, serverLabel, id)).pipe(
    // A server that is down keeps its id.
    Effect.ignore,
    Effect.repeat(Schedule.spaced(identifyInterval)),
    Effect.forkScoped
  )
  let begun = 0
  const { forget, get: recentSurvey } = yield* makeSteadyCache(
    Effect.suspend(() => {
      begun += 1
      return inspectCluster(Context.get(engine, ValkeySurvey), timeout)
    }),
    "10 seconds"
  )
  const renew = Effect.andThen(forget, recentSurvey)
  const { get: survey } = yield* makeSteadyCache(renew, "1 second")
  // `renew` joins a survey that is under way, which may be older than the caller's last change.
  const freshSurvey = Effect.suspend(() => {
    const before = begun
    return Effect.repeat(renew, { until: () => begun > before })
  })
  let client: Client | undefined
  const findClient = Effect.match(recentSurvey, {
    onFailure: () => clientFor(undefined),
    onSuccess: (found) =>
      (client = clientFor(found.servers.find(({ answer }) => answer !== undefined)?.answer?.summary.version))
  })
  return {
    /** Begins now, and renews `recentSurvey`. */
    freshSurvey,
    /** At most 1 s old, plus the time that it took. */
    survey,
    /** At most 10 s old: every agent watches in the background, and a survey asks every server. */
    recentSurvey,
    /** What to do when a survey fails. */
    remedy: `start the server, or correct backend.url and its credentials${tls === undefined ? "" : "; with TLS, run coterie reload if backend.tls was renewed"}`,
    /** The command-line client that fits the servers. */
    client: Effect.suspend(() => (client === undefined ? findClient : Effect.succeed(client)))
  }
})
