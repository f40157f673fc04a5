/** What is promised while the agents move their own votes. It is judged by their disks. */
import type { Host } from "../world/Host.ts"
import type { World } from "../world/World.ts"

const files = { decisions: "decisions.json", registry: "notes/registry.json" }

type Note = keyof typeof files

interface List {
  readonly version: number
  readonly voters: ReadonlyArray<string>
}

const read = ({ disk, name }: Host, file: string) => disk.files.get(`/state/app/${name}/${file}`)?.text

const listAt = (host: Host): List | undefined => {
  const { list } = JSON.parse(read(host, "agents.json") ?? "{}") as {
    readonly list?: { readonly version: number; readonly voters: ReadonlyArray<{ readonly id: string }> }
  }
  return list && { version: list.version, voters: list.voters.map(({ id }) => id) }
}

const majorityOf = ({ length }: ReadonlyArray<string>): number => Math.floor(length / 2) + 1

const registryTermAt = (host: Host): number =>
  (JSON.parse(read(host, files.registry) ?? "{}") as { readonly term?: number }).term ?? 0

/** Follows the lists of voters and the confirmed entries of the notes. */
export class VoteHistory {
  /** The newest list that any agent has stored. */
  latest: List
  readonly #world: World
  readonly #wanted: number
  readonly #confirmed = new Map<Note, string>()
  /** The highest term in which the registry was written: by the last poll, and before the latest list appeared. */
  readonly #registryTerm = { polled: 0, beforeList: 0 }

  constructor(world: World, voters: ReadonlyArray<string>) {
    this.#world = world
    this.#wanted = voters.length
    this.latest = { version: 0, voters }
  }

  /**
   * Runs an append. Its result must begin with all entries that were confirmed before it. Resolves with whether it was
   * confirmed.
   */
  async append(note: Note, send: () => Promise<string | undefined>): Promise<boolean> {
    const before = this.#confirmed.get(note) ?? ""
    const after = await send()
    if (after === undefined) return false
    if (!after.startsWith(before)) this.#world.violate("lostEntry", `the ${note} went from ${before} to ${after}`)
    if (after.length > (this.#confirmed.get(note) ?? "").length) this.#confirmed.set(note, after)
    return true
  }

  /** Call it more often than lists can change. */
  poll(): void {
    for (const list of this.#world.hosts.flatMap((host) => listAt(host) ?? [])) {
      if (list.version > this.latest.version) this.#advance(list)
      else if (list.version === this.latest.version && list.voters.join() !== this.latest.voters.join())
        this.#world.violate("twoLists", `version ${list.version} names two lists of voters`)
    }
    this.#registryTerm.polled = Math.max(...this.#world.hosts.map(registryTermAt))
  }

  #voters(): ReadonlyArray<Host> {
    return this.#world.hosts.filter(({ name }) => this.latest.voters.includes(name))
  }

  #advance(next: List): void {
    const world = this.#world
    const { voters } = this.latest
    const change = `the voters went from ${voters.join()} to ${next.voters.join()}`
    world.log("votes", change)
    const changed = [...voters, ...next.voters].filter((id) => voters.includes(id) !== next.voters.includes(id))
    if (changed.length > 1) world.violate("twoVotesAtOnce", change)
    // A vote that returns to its zone is added first.
    const hasZones = world.hosts.some(({ zone }) => zone !== undefined)
    if (next.voters.length > this.#wanted + Number(hasZones)) world.violate("tooManyVoters", change)
    // If each new majority is an old one too, it has a copy of every confirmed text.
    if (majorityOf(next.voters) < majorityOf(voters) || next.voters.some((id) => !voters.includes(id)))
      this.#checkCopies(change)
    this.#registryTerm.beforeList = this.#registryTerm.polled
    this.latest = next
  }

  #checkCopies(change: string): void {
    const world = this.#world
    const { voters } = this.latest
    for (const [note, entries] of this.#confirmed) {
      const copies = this.#voters().filter((host) => read(host, files[note])?.includes(entries) === true)
      if (2 * copies.length <= voters.length)
        world.violate("notCopied", `${change}, while only ${copies.length} of them had the ${note}`)
    }
    // Unless the registry was written again under this list, the right copies are there only by luck.
    const rewritten = this.#voters().filter((host) => registryTermAt(host) > this.#registryTerm.beforeList)
    if (2 * rewritten.length <= voters.length)
      world.violate("notCopied", `${change}, before the registry was written to a majority of them`)
  }
}
