/**
 * Asks for what shows the streams that a running server has failed to load: the health checks, and the own account's
 * list.
 */
import type { ReplicaSet } from "@coterie/election"
import { untilCaughtUp } from "@coterie/election/driver"
import { Effect } from "effect"

import { errorsIn, isAboutMeta } from "../core/healthErrors.ts"
import type { JetStreamReport } from "../reports.ts"
import { listStreams, NoJetStream } from "./accountLists.ts"
import type { Evidence, Unanswered } from "./core/unloaded.ts"
import { servedIn } from "./streamReplicas.ts"
import { type Link, surveyHealth, surveyStreams } from "./surveyServers.ts"

/** For further streams we don't ask who holds them, so they count against every server. */
const tracedStreamsMax = 32

/** Never fails: what is missing is part of the answer. `served` are the streams in the reports of `servers`. */
export const askEvidence = (
  link: Link,
  servers: ReadonlyArray<JetStreamReport>,
  served: ReadonlyArray<ReplicaSet>
): Effect.Effect<Evidence> =>
  Effect.all({ health: askHealth(link, servers), unserved: askUnserved(link, servers, served) }, { concurrency: 2 })

const askHealth = (link: Link, servers: ReadonlyArray<JetStreamReport>) =>
  untilCaughtUp(surveyHealth(link, servers), (reports) => !reports.flatMap(errorsIn).some(isAboutMeta)).pipe(
    Effect.catch((failure) =>
      Effect.succeed(unanswered(failure, "the system account's permission for $SYS.REQ.SERVER.PING.HEALTHZ"))
    )
  )

const askUnserved = (link: Link, servers: ReadonlyArray<JetStreamReport>, served: ReadonlyArray<ReplicaSet>) =>
  Effect.gen(function* () {
    const { account, streams } = yield* listStreams(link)
    const outside = (names: ReadonlySet<string>) => (stream: string) => !names.has(`${account}/${stream}`)
    const missing = streams.filter(outside(new Set(served.map(({ name }) => name))))
    if (missing.length === 0) return []
    // A stream may have been created since the servers reported.
    const unserved = missing.filter(outside(servedIn(yield* surveyStreams(link, servers))))
    return yield* Effect.forEach(
      unserved,
      (stream, index) =>
        (index < tracedStreamsMax ? surveyHealth(link, servers, { account, stream }) : Effect.succeed([])).pipe(
          Effect.orElseSucceed(() => []),
          Effect.map((health) => ({ name: `${account}/${stream}`, health }))
        ),
      { concurrency: tracedStreamsMax }
    )
  }).pipe(
    Effect.catch((failure) => {
      const hasNoAccount = failure._tag === "Unauthorized" && link.options.auth === undefined && !isDenied(failure)
      return Effect.succeed<Evidence["unserved"]>(
        failure instanceof NoJetStream || hasNoAccount
          ? []
          : unanswered(failure, "permission for $JS.API.STREAM.NAMES and $SYS.REQ.USER.INFO")
      )
    })
  )

/** The credentials work, but lack a permission. */
const isDenied = ({ message }: Error): boolean => /permission/i.test(message)

const unanswered = (failure: Error, permission: string): Unanswered => ({
  needs: isDenied(failure) ? permission : `a response from NATS (${failure.message})`
})
