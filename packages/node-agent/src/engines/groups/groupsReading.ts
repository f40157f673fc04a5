/**
 * The quick reading of an engine, made from its observed groups. It shows who responds and who leads, and is the only
 * reading of an engine without `inspect`.
 */
import { type EngineMember, type EngineReading, type MemberSilence, silenceOf, type Unchecked } from "@coterie/election"
import { fewOf } from "@coterie/election/rules"

import { hostOf } from "../../core/hostOf.ts"
import { sentencesOf } from "../../core/sentencesOf.ts"
import { diagnose } from "../core/diagnose.ts"
import type { PolledGroup, PolledReplica } from "./core/polledGroups.ts"

export const groupsReading = (groups: ReadonlyArray<PolledGroup>): EngineReading => ({
  members: [...replicasById(groups)].map(([name, replicas]) => memberOf(name, replicas)),
  // A reading has terms only for engines that promote.
  groups: groups.filter(({ copies }) => copies.length > 0).map(({ term: _term, ...group }) => group),
  findings: [],
  unchecked: uncheckedOf(groups)
})

const uncheckedOf = (groups: ReadonlyArray<PolledGroup>): ReadonlyArray<Unchecked> => {
  const hidden = [...replicasById(groups)]
    .filter(([, replicas]) => replicas.every(({ state }) => state === "unknown"))
    .map(([id]) => id)
  const what = `whether ${fewOf(hidden)} ${hidden.length === 1 ? "answers" : "answer"}`
  return [
    ...(hidden.length === 0 ? [] : [{ what, needs: "a route to their addresses, or agents beside them" }]),
    ...(groups.some(({ copies }) => copies.length > 1)
      ? [
          {
            what: "whether the replicas have caught up",
            needs: "a reading by the driver's inspect",
            isOfFailOver: true
          }
        ]
      : [])
  ]
}

/** The problems that the shared rules find in these groups alone, one sentence each. */
export const judgeGroups = (groups: ReadonlyArray<PolledGroup>, muted: ReadonlyArray<string>): ReadonlyArray<string> =>
  sentencesOf(diagnose(groupsReading(groups), { muted }).findings).problems

export const replicasById = (groups: ReadonlyArray<PolledGroup>) =>
  Map.groupBy(
    groups.flatMap(({ copies }) => copies),
    ({ member }) => member
  )

const memberOf = (name: string, replicas: ReadonlyArray<PolledReplica>): EngineMember => {
  const silent = replicas.find(({ state }) => state === "down")
  return {
    name,
    host: hostOf(replicas[0]?.address),
    version: replicas.find(({ version }) => version !== undefined)?.version,
    silence: silent && causeOf(silent)
  }
}

const causeOf = ({ detail = "no response", isTimeout }: PolledReplica): MemberSilence =>
  isTimeout === true ? { cause: "timedOut", detail } : silenceOf(detail)
