/**
 * Stores the registry of groups on a majority of the voters, in the same way as the leader's note. A note is small, so
 * the registry is split over several notes.
 */
import { LeaderNote } from "@coterie/election"
import { Context, Duration, Effect, Fiber, Layer, Schema, Semaphore, Struct } from "effect"

import { AgentFailed } from "../../../AgentFailed.ts"
import { LeaderUnavailable } from "../../../api/problems.ts"
import { CurrentConfig } from "../../../config/CurrentConfig.ts"
import { AgentElection } from "../../../runtime/election/AgentElection.ts"
import { decodeStored } from "../../../system/storedJson.ts"
import { GroupChangeRefused } from "../model/errors.ts"
import { RegistryEntry } from "../model/RegistryEntry.ts"

/** Stored data depends on this number, and on `pageOf`. */
const pageCount = 16

const pageOf = (name: string): number =>
  (Buffer.from(name).reduce((hash, byte) => Math.imul(hash ^ byte, 16_777_619), 2_166_136_261) >>> 16) % pageCount

/** A note holds 32 KiB. A new group leaves the rest of it to the deletions and recoveries of the others. */
const pageBytesMax = 32_768
const fullBytes = 24_576

/** A later version may only add fields, and they must be optional. */
const Page = Schema.Struct({
  schema: Schema.Literal("group-list/v1"),
  listings: Schema.Array(Schema.Tuple([Schema.String, RegistryEntry]))
})

const emptyPage: typeof Page.Type = { schema: "group-list/v1", listings: [] }

export type RegistryNotes = ReadonlyArray<LeaderNote["Service"]>

/** Keeps this voter's copies until the scope closes. */
export const serveRegistryNotes = Effect.gen(function* () {
  const { namedNotes } = yield* AgentElection
  if (namedNotes === undefined || (yield* CurrentConfig).election.strategy === "store")
    return yield* new AgentFailed({
      key: "election.strategy",
      detail: "must be voters, because the agents' voters keep the registry of groups"
    })
  const names = Array.from({ length: pageCount }, (_, page) => `groups-${page}`)
  return yield* Effect.forEach(names, (name) =>
    Effect.map(Layer.build(namedNotes.layer(name)), Context.get(LeaderNote))
  )
})

export interface Registry {
  readonly entries: ReadonlyMap<string, RegistryEntry>
  /**
   * Returns once a majority has the result. `next` sees every earlier change of this name. The change outlasts its
   * caller. If the write has been slow, `recheck` runs before anything sees the change, and its refusal undoes the
   * write.
   */
  change<E, R>(
    name: string,
    next: (entry: RegistryEntry) => Effect.Effect<RegistryEntry, E, R>,
    recheck?: Effect.Effect<void, GroupChangeRefused, R>
  ): Effect.Effect<void, E | GroupChangeRefused | LeaderUnavailable, R>
}

/** Waits for a majority of the voters. Fails if a page cannot be decoded, since writing it would lose groups. */
export const openRegistry = Effect.fnUntraced(function* (notes: RegistryNotes) {
  const entries = new Map<string, RegistryEntry>()
  const openPage = Effect.fnUntraced(function* ({ open }: RegistryNotes[number]) {
    const note = yield* open
    const text = yield* note.change(Effect.succeed)
    const stored = text === "" ? emptyPage : yield* decodeStored(Page, text)
    const held = new Map(stored.listings)
    const textOf = (listings: typeof held) => JSON.stringify({ ...stored, listings: [...listings] })
    for (const [name, entry] of held) entries.set(name, entry)
    return { note, held, textOf, enqueue: yield* makeChangeQueue }
  })
  const pages = yield* Effect.forEach(notes, openPage, { concurrency: "unbounded" })
  const change: Registry["change"] = (name, next, recheck) => {
    const page = pages[pageOf(name)]
    if (page === undefined) return Effect.die("a page of the registry is missing")
    const write = (text: string) =>
      Effect.mapError(
        page.note.change(() => Effect.succeed(text)),
        () => new LeaderUnavailable({ detail: uncertain })
      )
    const work = Effect.gen(function* () {
      const before = page.held.get(name) ?? {}
      const after = yield* next(before)
      if (after === before) return
      const text = page.textOf(put(new Map(page.held), name, after))
      const isNew = before.group === undefined && after.group?.founding !== undefined
      if (Buffer.byteLength(text) > (isNew ? fullBytes : pageBytesMax))
        return yield* new GroupChangeRefused({ detail: full })
      const [time] = yield* Effect.timed(write(text))
      if (recheck !== undefined && Duration.toSeconds(time) > 1)
        yield* Effect.tapError(recheck, () => write(page.textOf(page.held)))
      for (const all of [page.held, entries]) put(all, name, after)
    })
    return page.enqueue(work)
  }
  return { entries, change } satisfies Registry
})

const full =
  "the registry of groups is full; delete a group, or decommission the dead nodes that earlier deletions wait for"

const uncertain = "the agents changed their leader, so the change may or may not be recorded; repeat it"

const put = (all: Map<string, RegistryEntry>, name: string, entry: RegistryEntry) => {
  if (entry.group === undefined && entry.deletions === undefined) all.delete(name)
  else all.set(name, { ...Struct.omit(all.get(name) ?? {}, ["deletions", "group"]), ...entry })
  return all
}

const deadline = Duration.seconds(7)

const late = `a majority of the agents' voters has not stored the change within ${Duration.toSeconds(deadline)} s, but it may still take effect`
const dropped = "nothing has changed, because an earlier change is still waiting to be stored"

/**
 * Puts a deadline on the changes of one note. A write cannot be taken back, so it goes on after its caller has been
 * told that it is late. Returns a function that runs changes one at a time, in the current scope. After 7 s it fails
 * with `LeaderUnavailable`, whose `mayTakeEffect` says whether the change has begun. A change that has not begun never
 * will.
 */
export const makeChangeQueue = Effect.gen(function* () {
  const scope = yield* Effect.scope
  const { stateDisks } = yield* AgentElection
  const turn = yield* Semaphore.make(1)
  return Effect.fnUntraced(function* <A, E, R>(change: Effect.Effect<A, E, R>) {
    let hasBegun = false as boolean
    const begin = Effect.sync(() => void (hasBegun = true))
    const fiber = yield* Effect.forkIn(turn.withPermit(Effect.andThen(begin, change)), scope)
    const dropIfWaiting = Effect.sync(() => (hasBegun ? undefined : fiber.interruptUnsafe()))
    const result = yield* Fiber.join(fiber).pipe(Effect.timeoutOption(deadline), Effect.ensuring(dropIfWaiting))
    if (result._tag === "Some") return result.value
    const message = hasBegun ? late : dropped
    const detail = stateDisks === undefined ? message : yield* stateDisks.withCause(message)
    return yield* new LeaderUnavailable({ detail, mayTakeEffect: hasBegun })
  })
})
