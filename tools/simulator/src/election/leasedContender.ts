/** `LeasedQuorumElection`'s core in a simulated world. */
import { clockTerm } from "@coterie/election/-/src/leadership/core/clockTerm.ts"
import { runName } from "@coterie/election/-/src/strategies/leasedQuorum/core/incarnations.ts"
import {
  startLeasedQuorum,
  stepLeasedQuorum
} from "@coterie/election/-/src/strategies/leasedQuorum/core/leasedQuorum.ts"
import type { LeaseMessage } from "@coterie/election/-/src/strategies/leasedQuorum/core/leaseMessages.ts"
import {
  knownLeader,
  type LeasedQuorumEffect,
  type LeasedQuorumEvent,
  type LeasedQuorumState,
  type LeasedQuorumTiming
} from "@coterie/election/internal/core/leasedQuorumState"

import type { NodeContext } from "../World.ts"
import type { Contender } from "./Contender.ts"
import type { MachineProcess } from "./Machines.ts"

const pollMillis = 100

/** What a voter has saved. */
export type StateFile = Extract<LeasedQuorumEffect, { readonly _tag: "Persist" }>

/** What a node of the leased strategy is made of. */
export interface LeasedContenderOptions {
  readonly timing: LeasedQuorumTiming
  /** Longest time in ms that the leader's work needs to stop. */
  readonly stopMillisMax: number
  readonly nameless: boolean
  /** This node's list of voters, which others may not share. Default all members. */
  readonly voters?: ReadonlyArray<string>
  /** The version of `voters`. Default 0. */
  readonly listVersion?: number
  /**
   * Every state file of the run. A disk holds only numbers, so it has the index of its file under `file`. By default a
   * disk has only the promise, and epochs don't follow the clock, which would hide a broken rule.
   */
  readonly files?: Array<StateFile>
  /** Is told every effect but those of the protocol itself. Default nobody. */
  readonly told?: (effect: LeasedQuorumEffect, state: LeasedQuorumState) => void
  /** Without these, the node neither offers nor reports proofs of death. `report` must tell the voters. */
  readonly process?: MachineProcess
  readonly report?: (proof: string) => void
}

/** A node of the leased strategy; its leader's work needs up to `stopMillisMax` to stop. */
export class LeasedContender implements Contender<LeaseMessage> {
  readonly #context: NodeContext<LeaseMessage>
  readonly #stopMillisMax: number
  readonly #told: (effect: LeasedQuorumEffect, state: LeasedQuorumState) => void
  readonly #files: Array<StateFile> | undefined
  readonly #wallAheadMillis: number
  readonly #report: LeasedContenderOptions["report"]
  readonly #reported = new Set<string>()
  readonly process: MachineProcess | undefined
  #state: LeasedQuorumState

  constructor(
    context: NodeContext<LeaseMessage>,
    nowMillis: number,
    {
      files,
      listVersion = 0,
      nameless,
      process,
      report,
      stopMillisMax,
      timing,
      told = () => {},
      voters = context.members
    }: LeasedContenderOptions
  ) {
    this.#context = context
    this.#stopMillisMax = stopMillisMax
    this.#told = told
    this.#files = files
    this.#report = report
    this.process = process
    process?.watch(() => context.after(1, "death"))
    this.#wallAheadMillis = context.wallMillis - nowMillis
    const file = files?.[context.disk.get("file") ?? -1]
    this.#state = startLeasedQuorum({
      self: context.id,
      members: voters,
      listVersion,
      timing,
      promised: file?.promised ?? context.disk.get("promised") ?? 0,
      voted: file?.voted,
      nowMillis,
      proof: process?.proof,
      run: nameless ? "" : runName(context.wallMillis, context.random.next())
    })
    context.after(context.random.between(0, pollMillis), "poll")
    context.after(0, "beat")
  }

  get token(): number {
    return this.#state.role._tag === "Holder" ? this.#state.role.epoch : 0
  }

  leadsUntil(): number | undefined {
    // Work that was told to stop may still run, so it counts as leading.
    const { role } = this.#state
    return role._tag === "Holder" ? role.validUntilMillis : undefined
  }

  /** Whether this node leads, or has lent its vote to a leader. */
  get backsLeader(): boolean {
    return this.#state.role._tag === "Holder" || this.#state.acceptor.grant?.established === true
  }

  /** Who leads, as far as this node knows. */
  leader(nowMillis: number): string | undefined {
    return knownLeader(this.#state, nowMillis)?.holder
  }

  receive(nowMillis: number, from: string, message: LeaseMessage): void {
    this.#apply({ _tag: "Received", nowMillis, from, message })
  }

  timer(nowMillis: number, name: string): void {
    if (name === "poll") {
      this.#context.after(pollMillis, "poll")
      this.#apply({ _tag: "Poll", nowMillis, random: this.#context.random.next() })
    } else if (name === "beat") {
      this.#context.after(this.#state.timing.heartbeatMillis, "beat")
      this.#apply({ _tag: "Beat", nowMillis })
      this.#reportDeaths()
    } else if (name === "death") {
      this.#reportDeaths()
    } else {
      this.#apply({ _tag: "WorkStopped", nowMillis, epoch: Number(name) })
    }
  }

  stepDown(nowMillis: number, to: string | undefined): void {
    this.#apply({ _tag: "StepDown", nowMillis, to })
  }

  /** Tells the node that the process with this proof has died. */
  hearDeath(nowMillis: number, proof: string): void {
    this.#apply({ _tag: "Died", nowMillis, proof })
  }

  #reportDeaths(): void {
    for (const { proof, wasSettled } of this.process?.deaths() ?? []) {
      if (!wasSettled || this.#reported.has(proof)) continue
      this.#reported.add(proof)
      this.#report?.(proof)
    }
  }

  /** Gives the node a later list of voters. */
  relist(nowMillis: number, members: ReadonlyArray<string>, listVersion: number): void {
    this.#apply({ _tag: "Relisted", nowMillis, members, listVersion })
  }

  /** As in the shell, a step counts only once its promise is on disk. */
  #apply(event: LeasedQuorumEvent): void {
    const epochMin = this.#files === undefined ? 0 : clockTerm(event.nowMillis + this.#wallAheadMillis)
    const [state, effects] = stepLeasedQuorum(this.#state, event, epochMin)
    const settle = (): void => {
      this.#state = state
      const { role } = state
      this.process?.hold(role._tag === "Holder" ? event.nowMillis - role.heldSinceMillis : undefined)
      if (role._tag === "Holder" && event._tag === "Beat") this.process?.renew()
      for (const effect of effects) this.#do(effect)
    }
    const promise = effects.findLast(({ _tag }) => _tag === "Persist")
    if (promise?._tag !== "Persist") settle()
    else if (this.#files === undefined) this.#context.sync("promised", promise.promised, settle)
    else this.#context.sync("file", this.#files.push(promise) - 1, settle)
  }

  #do(effect: LeasedQuorumEffect): void {
    switch (effect._tag) {
      case "Send":
        this.#context.send(effect.to, effect.message)
        return
      case "StopLeading":
        this.#context.after(this.#context.random.between(0, this.#stopMillisMax), `${effect.epoch}`)
        this.#told(effect, this.#state)
        return
      case "Persist":
        return
      case "Lead":
      case "Lost":
      case "ConfigNews":
      case "Doubled":
      case "OtherLeader":
      case "Ignored":
        this.#told(effect, this.#state)
    }
  }
}
