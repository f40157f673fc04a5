/** One group from the outside: a client that writes to it, and a record of its members and their data. */
import { setTimeout as pause } from "node:timers/promises"

import type { Replica } from "@coterie/rebalancer"
import { pollUntil } from "@coterie/tools-engines"

import type { Timeline } from "../harness/Timeline.ts"
import type { GroupHistory, MembersReading, Protected } from "./core/brokenPromises.ts"
import { compareVoters, type Copy, lacking, valueOf } from "./core/compareVoters.ts"
import type { Engine } from "./engines.ts"

const writeEveryMs = 200
const readEveryMs = 1000

interface Founding {
  readonly group: string
  readonly flags: ReadonlyArray<string>
  readonly voters: ReadonlyArray<Replica>
  /** The group's port on every machine. With it, the client writes only there. */
  readonly address?: () => ReadonlyArray<string>
}

/** It writes and reads until `finish`. */
export class Tenant {
  readonly group: string
  /** Each of its voters must run with them. */
  readonly flags: ReadonlyArray<string>
  readonly foreignMembers: Array<Protected> = []
  /** When each write was acknowledged. */
  readonly acknowledgedMs: Array<number> = []
  /** Why each of the other writes failed. */
  readonly failures: Array<string> = []
  /** Otherwise every second write is a transaction. */
  usesOnlyTransactions: boolean = false
  /** Meanwhile, its client sends no writes. */
  isResting: boolean = false
  readonly #engine: Engine
  readonly #timeline: Timeline
  /** Each value, with the time of its acknowledgement. */
  readonly #acknowledged = new Map<string, number>()
  readonly #readings: Array<MembersReading> = []
  /** Every replica that the group has ever had, by name. */
  readonly #replicas = new Map<string, Replica>()
  readonly #withData = new Set<string>()
  readonly #deletions: Array<GroupHistory["deletions"][number]> = []
  readonly #avoided = new Set<string>()
  readonly #lastCopies: Array<{ -readonly [Key in keyof Protected]: Protected[Key] }> = []
  readonly #differences: Array<string> = []
  readonly #stop = new AbortController()
  /** The voters that the next reading must continue. */
  #lineage: ReadonlyArray<string>
  #sent = 0
  #lost = 0

  constructor({ address, flags, group, voters }: Founding, engine: Engine, timeline: Timeline) {
    this.group = group
    this.flags = flags
    this.#lineage = voters.map(({ name }) => name)
    this.#engine = engine
    this.#timeline = timeline
    void this.#keepWriting(address ?? (() => this.#usable(this.members?.voters)), address !== undefined)
    void this.#keepReading()
  }

  /** The latest confirmed reading. */
  get members(): MembersReading | undefined {
    return this.#readings.at(-1)
  }

  get voters(): ReadonlyArray<Replica> {
    return this.#lineage.toSorted().flatMap((name) => this.#replicas.get(name) ?? [])
  }

  /** How many replicas it has ever had. */
  get replicaCount(): number {
    return this.#replicas.size
  }

  /** The values that were acknowledged at least so many ms ago. */
  acknowledged(ageMs: number = 0): ReadonlyArray<string> {
    const untilMs = this.#timeline.now() - ageMs
    return [...this.#acknowledged].flatMap(([value, atMs]) => (atMs <= untilMs ? value : []))
  }

  /** Takes note of what is on the nodes' disks now. */
  observe(replicas: ReadonlyArray<Replica>, hasData: (replica: Replica) => boolean): void {
    for (const replica of replicas) {
      if (!this.#replicas.has(replica.name)) this.#note(`${replica.name} is prepared`)
      this.#replicas.set(replica.name, replica)
    }
    for (const [name, replica] of this.#replicas) {
      if (hasData(replica)) this.#withData.add(name)
      else if (this.#withData.delete(name)) {
        this.#deletions.push({ name, atMs: this.#timeline.now() })
        this.#note(`the data of ${name} is deleted`)
      }
    }
  }

  /** Its client no longer uses this replica, whose address may now lead to other data. */
  avoid(name: string): void {
    this.#avoided.add(name)
  }

  /** The trial itself has deleted this replica. */
  lose(name: string): void {
    this.avoid(name)
    this.#withData.delete(name)
  }

  /** Waits until a write is acknowledged that does not fit on a small disk. */
  writeLarge(): Promise<void> {
    const write = () => this.#write(this.#usable(this.members?.voters)[0] ?? "", true).then(() => undefined)
    return pollUntil(write, { timeoutMillis: 30_000 })
  }

  /**
   * From now on, these replicas are the group. It gives up the writes that they do not hold, and the former voters must
   * keep their data. Call it while none of the former voters runs.
   */
  beginAgain(voters: ReadonlyArray<Replica>, held: ReadonlyArray<string>): void {
    const names = voters.map(({ name }) => name)
    for (const { name } of this.voters.filter((voter) => !names.includes(voter.name))) {
      this.avoid(name)
      this.#lastCopies.push({ name, fromMs: this.#timeline.now(), toMs: Number.MAX_SAFE_INTEGER })
    }
    for (const name of names) this.#avoided.delete(name)
    const givenUp = lacking(this.acknowledged(), held)
    for (const value of givenUp) this.#acknowledged.delete(value)
    this.#note(`begins again with ${names.join(" ")}, without ${givenUp.length} writes`)
    this.#lineage = names
  }

  /** The operator allows the deletion of this replica. */
  discard(name: string): void {
    for (const copy of this.#lastCopies) if (copy.name === name) copy.toMs = Math.min(copy.toMs, this.#timeline.now())
  }

  /** Compares the data and the flags of its voters. A follower gets some time to catch up. */
  async audit(): Promise<void> {
    const expected = {
      group: this.group,
      values: this.acknowledged(),
      sent: this.#sent,
      flags: this.flags
    }
    const copyAt = async ({ name, url }: Replica) => ({
      name,
      values: await this.#engine.read(url),
      command: await this.#engine.command(url)
    })
    let copies: Array<Copy> = []
    let differences: Array<string> = []
    const compare = async () => {
      const { voters } = this
      copies = (await Promise.all(voters.map((voter) => copyAt(voter).catch(() => [])))).flat()
      const unread = voters.filter((voter) => !copies.some(({ name }) => name === voter.name))
      differences = [
        ...unread.map(({ name }) => `the voter ${name} of ${this.group} cannot be read`),
        ...compareVoters(expected, copies)
      ]
      return differences[0]
    }
    await pollUntil(compare, { timeoutMillis: 20_000, intervalMillis: 500 }).catch(() => undefined)
    for (const difference of differences) this.#note(difference)
    this.#differences.push(...differences)
    const lacked =
      copies.length === 0
        ? [expected.values.length]
        : copies.map((copy) => lacking(expected.values, copy.values).length)
    this.#lost = Math.max(this.#lost, ...lacked)
  }

  /** Stops, and audits it once more. */
  async finish(): Promise<GroupHistory> {
    this.#stop.abort()
    const acknowledgedMs = [...this.acknowledgedMs, this.#timeline.now()]
    await this.audit()
    return {
      group: this.group,
      acknowledgedMs,
      lost: this.#lost,
      differences: [...new Set(this.#differences)],
      lastCopies: this.#lastCopies,
      foreignMembers: this.foreignMembers,
      readings: this.#readings,
      deletions: this.#deletions
    }
  }

  #note(text: string): void {
    this.#timeline.note(`  ${this.group}: ${text}`)
  }

  /** The URLs of those of these replicas that the client uses. */
  #usable(names: ReadonlyArray<string> = []): ReadonlyArray<string> {
    return names.flatMap((name) =>
      this.#withData.has(name) && !this.#avoided.has(name) ? (this.#replicas.get(name)?.url ?? []) : []
    )
  }

  async #write(url: string, isLarge = false): Promise<void> {
    const value = valueOf(this.group, this.#sent++)
    const turn = this.acknowledgedMs.length
    await this.#engine.write(url, value, {
      isLarge,
      isTransaction: this.usesOnlyTransactions || turn % 2 === 1,
      route: turn % 4 < 2 ? "execute" : "request"
    })
    this.#acknowledged.set(value, this.#timeline.now())
    this.acknowledgedMs.push(this.#timeline.now())
  }

  /**
   * The voters take turns. A write that hangs holds no other back for more than a second, so a pause is the group's and
   * not a client's timeout. Followers pass their writes on, so those at all voters hang when the leader does.
   */
  async #keepWriting(all: () => ReadonlyArray<string>, mayRefuse: boolean): Promise<void> {
    const busyUntilMs = new Map<string, number>()
    const writeAt = async ([url, ...others]: ReadonlyArray<string>, skipsBusy: boolean): Promise<void> => {
      if (url === undefined) return
      busyUntilMs.set(url, this.#timeline.now() + 1000)
      const failure = await this.#write(url).then(() => undefined, String)
      busyUntilMs.delete(url)
      if (failure === undefined) return
      // A machine without a voter refuses the connection. If all voters are busy, only such machines are left.
      if (mayRefuse && (others.length > 0 || skipsBusy) && failure.includes("ECONNREFUSED"))
        return writeAt(others, skipsBusy)
      this.failures.push(failure)
    }
    for (; !this.#stop.signal.aborted; await pause(writeEveryMs)) {
      if (this.isResting) continue
      const known = all()
      const urls = known.filter((url) => (busyUntilMs.get(url) ?? 0) <= this.#timeline.now())
      const first = this.#sent % urls.length
      void writeAt([...urls.slice(first), ...urls.slice(0, first)], urls.length < known.length)
    }
  }

  /** Rejects unless a majority confirms the list, and the list continues the group that the client has written to. */
  async #readAt(url: string) {
    await this.#engine.confirm(url)
    const members = await this.#engine.members(url)
    if (!members.voters.some((name) => this.#lineage.includes(name) && !this.#avoided.has(name)))
      throw new Error(`${url} belongs to another cluster`)
    return { url, members }
  }

  /** Asks one replica for as long as it can confirm the list, and then all of them. */
  async #keepReading(): Promise<void> {
    for (let source: string | undefined; !this.#stop.signal.aborted; await pause(readEveryMs)) {
      const askedMs = this.#timeline.now()
      const all = this.#usable([...this.#replicas.keys()])
      const urls = source !== undefined && all.includes(source) ? [source] : all
      const answer = await Promise.any(urls.map((url) => this.#readAt(url))).catch(() => undefined)
      source = answer?.url
      if (answer === undefined) continue
      const text = describe(answer.members)
      if (this.members === undefined || text !== describe(this.members)) this.#note(text)
      this.#readings.push({ askedMs, ...answer.members })
      this.#lineage = answer.members.voters
    }
  }
}

const describe = ({ learners, voters }: Omit<MembersReading, "askedMs">): string =>
  `voters ${voters.toSorted().join(" ")}${learners.length === 0 ? "" : `, learners ${learners.join(" ")}`}`
