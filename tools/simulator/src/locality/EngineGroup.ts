/** A Raft group of an engine as its nodes show it: who leads, who answers, and handovers with their ways to fail. */
import type { GroupStatus, ReplicaReachability } from "@coterie/election"
import type { HandOverOutcome } from "@coterie/locality"

/** A handover that reached the engine. */
export interface HandOver {
  readonly atMillis: number
  readonly from: string
  readonly target: string
  readonly outcome: HandOverOutcome
}

/** The one group of a simulation; times are real ms. */
export class EngineGroup {
  readonly name = "db"
  readonly voters: ReadonlyArray<string>
  /** Nodes whose process is dead, and since when. */
  readonly down = new Map<string, number>()
  /** Handovers that reached the engine. */
  handOvers = 0
  /** What a deposed leader's node still shows, until it hears of the next one. */
  readonly #beliefs = new Map<
    string,
    { readonly leader: string; readonly term: number; readonly untilMillis: number }
  >()
  /** Is told of each handover. */
  readonly #onHandOver: (handOver: HandOver) => void
  leader: string | undefined
  term = 1

  constructor(voters: ReadonlyArray<string>, leader: string, onHandOver: (handOver: HandOver) => void = () => {}) {
    this.#onHandOver = onHandOver
    this.voters = voters
    this.leader = leader
  }

  /** Ends the term; the old leader's node may believe for a while that it still leads. */
  elect(leader: string | undefined, nowMillis: number, beliefMillis = 0): void {
    const { leader: deposed, term } = this
    if (deposed !== undefined && deposed !== leader)
      this.#beliefs.set(deposed, { leader: deposed, term, untilMillis: nowMillis + beliefMillis })
    this.leader = leader
    this.term += 1
  }

  /** Undefined while the node is dead. */
  statusAt(self: string, nowMillis: number): GroupStatus | undefined {
    if (this.down.has(self)) return undefined
    const belief = this.#beliefs.get(self)
    const { leader, term } = belief !== undefined && belief.untilMillis > nowMillis ? belief : this
    return {
      group: this.name,
      self,
      leader,
      term,
      voters: this.voters.map((id) => ({ id, address: id })),
      nonVoters: [],
      electing: false
    }
  }

  reachability(): ReadonlyMap<string, ReplicaReachability> {
    return new Map(
      this.voters.map((id) => [
        id,
        { reachable: !this.down.has(id), detail: this.down.has(id) ? "no answer" : undefined }
      ])
    )
  }

  /** As engines do it: only the leader of this very term can hand over, and a dead target leaves the old leader. */
  handOver(
    { from, target, term }: { readonly from: string; readonly target: string; readonly term: number | undefined },
    nowMillis: number
  ): HandOverOutcome {
    if (this.down.has(from) || this.leader !== from || this.term !== term)
      return { _tag: "failed", kind: "NotLeader", detail: `${from} does not lead in term ${term}` }
    const outcome: HandOverOutcome = this.down.has(target)
      ? { _tag: "unchanged" }
      : { _tag: "moved", term: this.term + 1 }
    if (outcome._tag === "moved") this.elect(target, nowMillis)
    this.handOvers += 1
    this.#onHandOver({ atMillis: nowMillis, from, target, outcome })
    return outcome
  }
}
