/** Asks who the primary of a key is. The witnesses are the Sentinels, or the primaries of a Cluster. */
import { logSeldom } from "@coterie/membership/internal/logSeldom"
import { Effect } from "effect"

import { type Unauthorized, Unavailable } from "../../ConsensusGroups.ts"
import { majorityOf } from "./core/redisLease.ts"
import { type Connect, isRefusal, type Send } from "./redisConnections.ts"
import type { RedisPlace } from "./redisUrl.ts"

type Failure = Unauthorized | Unavailable

/** The primary according to a witness. */
export interface Vote {
  readonly address: string
  /**
   * Rises with each failover by Sentinel; otherwise 0. Sentinel can promote a replaced primary that never became a
   * replica, and nothing at that server shows it.
   */
  readonly configEpoch: number
}

/** A vote in words. Equal votes have equal words. */
export const describeVote = ({ address, configEpoch }: Vote): string =>
  configEpoch === 0 ? address : `${address} in config-epoch ${configEpoch}`

/** Where a node of a Cluster sends its caller. An empty host stands for the node's own. */
export const redirection = (kind: "ASK" | "MOVED", { detail }: { readonly detail: string }): string | undefined => {
  const [, asked, said, host, port] = /^(\S+):\d+: (ASK|MOVED) \d+ (\S*):(\d+)$/.exec(detail) ?? []
  return said === kind ? `${host === "" ? asked : host}:${port}` : undefined
}

export type Witnesses = ReturnType<typeof makeWitnesses>

/**
 * `ask` gives one witness's vote, and `askMajority` the vote of most witnesses, of which each has `timeoutMillis` to
 * answer.
 */
export const makeWitnesses = (place: RedisPlace, connect: Connect, timeoutMillis: number) => {
  const { addresses, login, sentinel } = place
  const who = sentinel === undefined ? "the Cluster's primaries" : "the Sentinels"
  const ask = (witness: string, key: string): Effect.Effect<Vote, Failure> =>
    Effect.suspend(() =>
      sentinel === undefined
        ? askNode(connect(witness, login), witness, key)
        : askSentinel(connect(witness, sentinel.login), witness, sentinel.name, addresses.length)
    )
  const askWitness = (witness: string, key: string) =>
    sentinel === undefined
      ? Effect.tap(ask(witness, key), () => mustBePrimary(connect(witness, login), witness))
      : ask(witness, key)

  /** Two majorities share a witness, so no process finds a new primary while another still has the old one confirmed. */
  const askMajority = (witnesses: ReadonlyArray<string>, key: string) =>
    Effect.suspend(() => {
      const votes: Array<string> = []
      const answers = new Map(witnesses.map((witness) => [witness, `${witness} does not answer`]))
      const deciding = witnesses.map((witness) =>
        askWitness(witness, key).pipe(
          Effect.tapError(({ detail }) => Effect.sync(() => answers.set(witness, detail))),
          Effect.filterOrFail((vote) => {
            answers.set(witness, `${witness} names ${describeVote(vote)}`)
            votes.push(describeVote(vote))
            return majorityOf(votes, witnesses.length) === describeVote(vote)
          })
        )
      )
      return Effect.raceAll(deciding).pipe(
        Effect.timeout(timeoutMillis),
        Effect.mapError(() => {
          const said = [...answers.values()].join("; ")
          const hint = sentinel !== undefined && /: (NOAUTH|WRONGPASS) /.test(said) ? ownPassword : ""
          return new Unavailable({ detail: `no majority of ${who} names one primary (${said})${hint}` })
        })
      )
    })
  return { ask, askMajority }
}

/**
 * A node redirects unless the key is its own. A Sentinel that was taken for a server does not know the command, and
 * discovery says so.
 */
const askNode = (send: Send, node: string, key: string): Effect.Effect<Vote, Failure> =>
  send("EXISTS", key).pipe(
    Effect.as(node),
    Effect.catch((failure) => {
      const named = / (ASK|ERR unknown command) /.test(failure.detail) ? node : redirection("MOVED", failure)
      return named === undefined ? Effect.fail(failure) : Effect.succeed(named)
    }),
    Effect.map((address) => ({ address, configEpoch: 0 }))
  )

/**
 * A replica redirects too, but has no vote in a failover. The primary that lists it may be cut off, and not know of the
 * change.
 */
const mustBePrimary = (send: Send, node: string): Effect.Effect<unknown, Failure> =>
  Effect.filterOrFail(
    send("INFO", "replication"),
    (info) => String(info).includes("role:master"),
    () => new Unavailable({ detail: `${node} has become a replica` })
  )

const askSentinel = Effect.fnUntraced(function* (
  send: Send,
  sentinel: string,
  name: string,
  listed: number
): Effect.fn.Return<Vote, Failure> {
  // `SENTINEL master` has an address too, but the Sentinel that leads a failover shows the old one there until all replicas have followed.
  const [address, state] = yield* Effect.all(
    [send("SENTINEL", "get-master-addr-by-name", name), Effect.result(send("SENTINEL", "master", name))],
    { concurrency: 2 }
  )
  if (!Array.isArray(address)) return yield* new Unavailable({ detail: `${sentinel} knows no primary named ${name}` })
  if (state._tag === "Failure") {
    const { failure } = state
    return yield* isRefusal(failure) ? new Unavailable({ detail: `${failure.detail}; ${masterRefused}` }) : failure
  }
  const known = numberIn(state.success, "num-other-sentinels") + 1
  // Sentinels remember one that was replaced. That alone must not stop a process which lists three.
  if (listed < 3 && 2 * listed <= known)
    return yield* new Unavailable({ detail: `${sentinel} knows ${known} Sentinels; ${leftOut}` })
  if (known > listed)
    yield* Effect.logWarning(leftOut, { name, listed, known }).pipe(logSeldom(`Sentinels left out: ${name}`))
  return { address: address.join(":"), configEpoch: numberIn(state.success, "config-epoch") }
})

const ownPassword = "; give the Sentinels' own password in the URL, as &sentinelPassword=..."

const masterRefused =
  "without SENTINEL master, a failover back to an earlier primary could give two leaders; allow +sentinel|master"

const leftOut =
  "the URL leaves out Sentinels that are known, so a split can give two leaders; list each Sentinel by its own address, or run SENTINEL RESET if some are gone for good"

/** A number in a list of names and values; 0 if it is missing. */
const numberIn = (fields: unknown, name: string): number =>
  Array.isArray(fields) && fields.includes(name) ? Number(fields[fields.lastIndexOf(name) + 1]) : 0
