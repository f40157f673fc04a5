/** Stores the agents' list of groups on a majority of the voters, in the same way as the leader's note. A note is small, so the list is split over several notes. */
import { LeaderNote } from "@coterie/election"
import { Context, Effect, Fiber, Layer, Schema, Semaphore } from "effect"

import { AgentFailed } from "../../../AgentFailed.ts"
import { LeaderUnavailable } from "../../../api/problems.ts"
import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { GroupChangeRefused } from "../api.ts"
import { Listing } from "./Listing.ts"

/** Stored data depends on this number, and on `pageOf`. */
const pageCount = 16

const pageOf = (name: string): number =>
  (Buffer.from(name).reduce((hash, byte) => Math.imul(hash ^ byte, 16_777_619), 2_166_136_261) >>> 16) %
  pageCount

/** A note holds 32 KiB. A new group leaves the rest of it to the deletions and recoveries of the others. */
const [pageBytesMax, fullBytes] = [32_768, 24_576]

/** A later version may only add fields, and they must be optional. */
const Page = Schema.fromJsonString(
  Schema.Struct({
    schema: Schema.Literal("group-list/v1"),
    listings: Schema.Array(Schema.Tuple([Schema.String, Listing]))
  })
)

export type ListNotes = ReadonlyArray<LeaderNote["Service"]>

/** Keeps this voter's copies until the scope closes. */
export const serveListNotes = Effect.gen(function* () {
  const { namedNotes } = yield* AgentElection
  if (namedNotes === undefined)
    return yield* new AgentFailed({
      key: "election.strategy",
      detail: "must be voters, because the agents' voters keep the list of groups"
    })
  const names = Array.from({ length: pageCount }, (_, page) => `groups-${page}`)
  return yield* Effect.forEach(names, (name) =>
    Effect.map(Layer.build(namedNotes.layer(name)), Context.get(LeaderNote))
  )
})

export interface StoredList {
  readonly listings: ReadonlyMap<string, Listing>
  /** Returns once a majority has the result. `next` sees every earlier change of this name. The change outlasts its caller. */
  change<E, R>(
    name: string,
    next: (listing: Listing) => Effect.Effect<Listing, E, R>
  ): Effect.Effect<void, E | GroupChangeRefused | LeaderUnavailable, R>
}

/** Waits for a majority of the voters. Fails with a sentence if a page cannot be decoded, since writing it would lose groups. */
export const openList = Effect.fnUntraced(function* (notes: ListNotes) {
  const scope = yield* Effect.scope
  const listings = new Map<string, Listing>()
  const openPage = Effect.fnUntraced(function* ({ open }: ListNotes[number]) {
    const note = yield* open
    const text = yield* note.change(Effect.succeed)
    const held = new Map(text === "" ? [] : (yield* Schema.decodeEffect(Page)(text)).listings)
    for (const [name, listing] of held) listings.set(name, listing)
    return { note, held, turn: yield* Semaphore.make(1) }
  })
  const pages = yield* Effect.forEach(notes, openPage, { concurrency: "unbounded" }).pipe(
    Effect.mapError(({ message }) => message)
  )
  const change: StoredList["change"] = (name, next) => {
    const page = pages[pageOf(name)]
    if (page === undefined) return Effect.die("a page of the list is missing")
    const work = Effect.gen(function* () {
      const before = page.held.get(name) ?? {}
      const after = yield* next(before)
      if (after === before) return
      const text = textOf(put(new Map(page.held), name, after))
      const isNew = before.group === undefined && after.group?.founding !== undefined
      if (Buffer.byteLength(text) > (isNew ? fullBytes : pageBytesMax))
        return yield* new GroupChangeRefused({ detail: full })
      yield* Effect.mapError(
        page.note.change(() => Effect.succeed(text)),
        () => new LeaderUnavailable({ detail: uncertain })
      )
      for (const all of [page.held, listings]) put(all, name, after)
    })
    return Effect.flatMap(Effect.forkIn(page.turn.withPermit(work), scope), Fiber.join)
  }
  return { listings, change } satisfies StoredList
})

const full =
  "the list of groups is full; delete a group, or decommission the dead nodes that earlier deletions wait for"

const uncertain = "the agents changed their leader, so the change may or may not be recorded; repeat it"

const put = (all: Map<string, Listing>, name: string, listing: Listing) => {
  if (listing.group === undefined && listing.deletions === undefined) all.delete(name)
  else all.set(name, listing)
  return all
}

const textOf = (held: ReadonlyMap<string, Listing>): string =>
  Schema.encodeSync(Page)({ schema: "group-list/v1", listings: [...held] })
