/**
 * Changes the keys of all members from any one of them. Each member is contacted by a peer call, and those that don't
 * respond are reported.
 *
 * A rotation has three steps: `install` the new key, `use` it, and `remove` the old one. A step is rejected, and
 * changes nothing, if it would lock a member out: a key can be used only when every member has it, and removed only
 * when no member sends with it. A dead member may be alive behind a partition, with unknown keys, so it is skipped only
 * by force.
 */
import { Duration, Effect, Random, Schema, Semaphore } from "effect"

import { PeerCall } from "../calls/PeerCall.ts"
import type { CallFailed, PeerCalls } from "../calls/PeerCalls.ts"
import type { Membership, MemberState } from "../Membership.ts"
import { makeSteadyCache } from "../platform/monotonicCache.ts"
import { HeldKey, KeyChange, KeyChangeFailed, type OwnKeyring } from "./OwnKeyring.ts"
import { Claim, makeReservedRing, type ReservedRing } from "./ReservedRing.ts"

/** The keyring that one member reports. */
export interface MemberRing {
  readonly node: string
  readonly state: MemberState
  /** Undefined if the member did not respond, or was not asked because it is dead. */
  readonly keys: ReadonlyArray<HeldKey> | undefined
  /** Why there are no keys, or why the change was not made. */
  readonly detail: string | undefined
}

/** Lists and changes the keys of all members. */
export interface ClusterKeyring {
  /** The keyrings of all members that have not left. Concurrent callers share one result. */
  readonly list: Effect.Effect<ReadonlyArray<MemberRing>>
  /**
   * Changes every keyring, this node's own first. Fails with `KeyChangeFailed`, and changes nothing, if that would lock
   * a member out, another member is changing keys, or this node cannot make the change. `force` skips dead members,
   * which may then be locked out.
   */
  readonly change: (
    change: KeyChange,
    force?: boolean
  ) => Effect.Effect<{ readonly keyId: string; readonly rings: ReadonlyArray<MemberRing> }, KeyChangeFailed>
}

/** Time for one member's answer; a command waits for two of them. */
const answerTimeout = Duration.millis(1500)
/** Members that are asked at a time. */
const concurrency = 32

const Asked = Schema.TaggedUnion({
  list: {},
  reserve: { claim: Claim },
  change: { claim: Claim, change: KeyChange }
})
type Asked = typeof Asked.Type
const keyringCall = PeerCall.make({
  name: "keyring",
  request: Asked,
  reply: Schema.Struct({ keys: Schema.Array(HeldKey), refused: Schema.NullOr(Schema.String) }),
  timeout: answerTimeout
})

/** Makes a `ClusterKeyring`, and serves the peers' requests for this node's keyring until the scope closes. */
export const makeClusterKeyring = Effect.fnUntraced(function* (
  own: OwnKeyring,
  membership: Membership["Service"],
  calls: PeerCalls["Service"]
) {
  const ring = makeReservedRing(own)
  const here = answersOf(ring)
  yield* keyringCall.serve(calls, here, () =>
    Effect.map(ring.list, (keys) => ({ keys, refused: "it does not know this change" }))
  )

  const ask = (node: string, asked: Asked) =>
    node === membership.self
      ? here(asked._tag === "change" ? { _tag: "list" } : asked, node)
      : keyringCall.call(calls, node, asked)

  const askAll = Effect.fnUntraced(function* (asked: Asked) {
    const members = (yield* membership.members).filter(({ state }) => state !== "left")
    return yield* Effect.forEach(
      members,
      ({ id: node, state }) =>
        state === "dead"
          ? Effect.succeed<MemberRing>({ node, state, keys: undefined, detail: "is dead and was not asked" })
          : ask(node, asked).pipe(
              Effect.map(({ keys, refused }): MemberRing => ({
                node,
                state,
                keys,
                detail: refused ?? undefined
              })),
              Effect.catch((error) =>
                Effect.succeed<MemberRing>({ node, state, keys: undefined, detail: describeFailure(error) })
              )
            ),
      { concurrency }
    )
  })

  const oneAtATime = Semaphore.makeUnsafe(1).withPermits(1)
  return {
    // Whoever asks often shares an answer.
    list: (yield* makeSteadyCache(askAll({ _tag: "list" }), 0)).get,
    change: Effect.fn("ClusterKeyring.change")(function* (change, force = false) {
      const claim = yield* Random.nextInt
      if (change._tag !== "install") yield* mustBeSafe(change, yield* askAll({ _tag: "reserve", claim }), force)
      const keyId = yield* ring.change(claim, change)
      return { keyId, rings: yield* askAll({ _tag: "change", claim, change }) }
    }, oneAtATime)
  } satisfies ClusterKeyring
})

const answersOf = (ring: ReservedRing) => (asked: Asked, from: string) =>
  Asked.match(asked, {
    list: () => ring.list,
    reserve: ({ claim }) => ring.reserve(from, claim),
    change: ({ change, claim }) => Effect.andThen(ring.change(claim, change), ring.list)
  }).pipe(
    Effect.map((keys) => ({ keys, refused: null })),
    Effect.catch(({ detail }) => Effect.map(ring.list, (keys) => ({ keys, refused: detail })))
  )

const mustBeSafe = (
  { _tag, keyId }: Exclude<KeyChange, { readonly _tag: "install" }>,
  rings: ReadonlyArray<MemberRing>,
  force: boolean
): Effect.Effect<void, KeyChangeFailed> => {
  const dead = rings.filter(({ state }) => state === "dead")
  const unreachable = rings.filter(({ keys, state }) => state !== "dead" && keys === undefined)
  const answered = rings.filter(({ keys }) => keys !== undefined)
  const busy = answered.find(({ detail }) => detail !== undefined)
  const holding = (isSealing: boolean) =>
    answered.filter(({ keys = [] }) => keys.some((key) => key.keyId === keyId && (key.primary || !isSealing)))
  const blocking = _tag === "use" ? answered.filter((ring) => !holding(false).includes(ring)) : holding(true)
  if (busy !== undefined) return refuse(`${busy.node}: ${busy.detail}`)
  // A wrong key comes before members that are away: nobody should bring them back, or use force, for nothing.
  if (blocking.length > 0)
    return refuse(
      _tag === "use"
        ? `${namesOf(blocking)} would not understand key ${keyId}; install it first`
        : `key ${keyId} is in use on ${namesOf(blocking)}; use another key first`
    )
  if (unreachable.length > 0) return refuse(`${namesOf(unreachable)} did not answer, and may need another key`)
  return dead.length === 0 || force
    ? Effect.void
    : refuse(
        `${namesOf(dead)} would miss this while dead, and may be cut off for good; bring it back first, or if it never returns repeat with --force`
      )
}

const refuse = (detail: string) => Effect.fail(new KeyChangeFailed({ detail }))

const namesMax = 5
const namesOf = (rings: ReadonlyArray<MemberRing>): string => {
  const names = rings.slice(0, namesMax).map(({ node }) => node)
  return names.join(", ") + (rings.length > namesMax ? ` and ${rings.length - namesMax} more` : "")
}

const describeFailure = ({ detail, kind }: CallFailed): string =>
  kind === "unreadable" ? "sent a response that this version cannot read" : `did not answer (${kind}): ${detail}`
