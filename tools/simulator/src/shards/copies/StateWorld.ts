/**
 * The users' data in a simulated world: one fenced log per shard, whose entries count up, and the checks on everything
 * that is read from it.
 */
import type { Random } from "../../Random.ts"

/** What state the shards have, and how well the users' code works. */
export interface StateSetup {
  readonly standbys: number
  /** The nodes take turns among so many zones; 0 for none. */
  readonly zones: number
  readonly openMillis: number
  readonly warmUpMillis: number
  /** The chance that a process starts without the option `state`, and so keeps no copies. */
  readonly statelessChance: number
}

/** One write. Its value is the value before it plus 1, unless an update was lost. */
interface Entry {
  readonly token: number
  readonly committedAtMillis: number
}

interface Log {
  token: number
  readonly entries: Array<Entry>
}

/** What the data stands on. */
export interface StateWorldOptions {
  readonly world: { readonly now: number; readonly random: Random; readonly members: ReadonlyArray<string> }
  readonly shards: number
  readonly setup: StateSetup | undefined
  readonly fail: (reason: string) => void
  readonly say: (line: string) => void
}

const noState: StateSetup = { standbys: 0, zones: 0, openMillis: 0, warmUpMillis: 0, statelessChance: 0 }

/** What has happened to copies. */
export interface CopyCounts {
  opens: number
  closes: number
  /** Loads that were thrown away before they had ended. */
  abandoned: number
  /** Owners that got a shard without having it loaded. */
  coldStarts: number
  /** The longest time between the interruption of a shard's work and its next start. */
  gapMillis: number
}

/** The database, and what its users have seen. */
export class StateWorld {
  readonly setup: StateSetup
  readonly shards: number
  readonly random: Random
  readonly fail: (reason: string) => void
  readonly say: (line: string) => void
  /** Whether statements stall, fail and hang at random. */
  isWild = false
  isDown = false
  /** Nodes at which `open` never ends. */
  readonly stuck = new Set<string>()
  /** Nodes at which every `catchUp` fails, and nodes at which it is too slow for a copy to get warm. */
  readonly failing = new Set<string>()
  readonly slow = new Set<string>()
  counts: CopyCounts = { opens: 0, closes: 0, abandoned: 0, coldStarts: 0, gapMillis: 0 }
  /** When a copy was last opened or closed, or a shard's work started. */
  changedAtMillis = 0
  readonly #world: StateWorldOptions["world"]
  readonly #logs: ReadonlyArray<Log>
  readonly #interruptedAt = new Map<number, number>()

  constructor({ fail, say, setup = noState, shards, world }: StateWorldOptions) {
    this.setup = setup
    this.shards = shards
    this.random = world.random
    this.fail = fail
    this.say = say
    this.#world = world
    this.#logs = Array.from({ length: shards }, () => ({ token: 0, entries: [] }))
  }

  /** Real time. */
  get now(): number {
    return this.#world.now
  }

  zoneOf(node: string): string | undefined {
    const { zones } = this.setup
    return zones === 0 ? undefined : `zone ${this.#world.members.indexOf(node) % zones}`
  }

  /** How long a statement travels to the database, or its result back. */
  latencyMillis(): number {
    const draw = this.isWild ? this.random.next() : 1
    return this.random.between(0.5, draw < 0.01 ? 4000 : draw < 0.1 ? 500 : 5)
  }

  /** Forgets what it has counted so far. */
  countFromNow(): void {
    this.counts = { opens: 0, closes: 0, abandoned: 0, coldStarts: 0, gapMillis: 0 }
  }

  count(what: Exclude<keyof CopyCounts, "gapMillis">): void {
    this.counts[what]++
    this.changedAtMillis = this.now
  }

  /** The position of the newest write. */
  position(shard: number): number {
    return this.#log(shard).entries.length
  }

  /** The position of the newest write that was committed before a real time. */
  positionAt(shard: number, millis: number): number {
    return this.#log(shard).entries.findLastIndex(({ committedAtMillis }) => committedAtMillis < millis) + 1
  }

  fence(shard: number, token: number): void {
    const log = this.#log(shard)
    log.token = Math.max(log.token, token)
  }

  /** Appends the next value of the counter, if the token is the newest. */
  write(shard: number, token: number, value: number): void {
    const { entries, token: newest } = this.#log(shard)
    if (token !== newest) return
    if (value !== entries.length + 1)
      this.fail(`shard ${shard} lost an update: ${value} was written after ${entries.length}`)
    entries.push({ token, committedAtMillis: this.now })
  }

  /** The work of a shard starts with this value. */
  workStarts(shard: number, token: number, value: number): void {
    const earlier = this.#log(shard).entries.findLastIndex((entry) => entry.token < token) + 1
    if (value < earlier) this.fail(`shard ${shard} starts at ${value}, though earlier owners wrote ${earlier}`)
    const gapMillis = this.now - (this.#interruptedAt.get(shard) ?? this.now)
    this.counts.gapMillis = Math.max(this.counts.gapMillis, gapMillis)
    this.#interruptedAt.delete(shard)
    this.changedAtMillis = this.now
  }

  workEnds(shard: number): void {
    this.#interruptedAt.set(shard, this.now)
  }

  #log(shard: number): Log {
    const log = this.#logs[shard]
    if (log === undefined) throw new RangeError(`no shard ${shard}`)
    return log
  }
}
