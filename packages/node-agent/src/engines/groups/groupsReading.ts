/**
 * The quick reading of an engine, made from its observed groups. It shows who responds and who leads, and is the only
 * reading of an engine without `inspect`.
 */
import { type EngineMember, type EngineReading, type MemberSilence, silenceOf, type Unchecked } from "@coterie/election"
import { fewOf } from "@coterie/election/rules"

import { hostOf } from "../../core/hostOf.ts"
import { sentencesOf } from "../../core/sentencesOf.ts"
import { diagnose } from "../core/diagnose.ts"
import { type GroupView, replicaGroupOf, type ReplicaView } from "./core/groupView.ts"

export const groupsReading = (views: ReadonlyArray<GroupView>): EngineReading => ({
  members: [...replicasById(views)].map(([name, replicas]) => memberOf(name, replicas)),
  groups: views.filter(({ replicas }) => replicas.length > 0).map(replicaGroupOf),
  findings: [],
  unchecked: uncheckedOf(views)
})

const uncheckedOf = (views: ReadonlyArray<GroupView>): ReadonlyArray<Unchecked> => {
  const hidden = [...replicasById(views)]
    .filter(([, replicas]) => replicas.every(({ answers }) => answers === undefined))
    .map(([id]) => id)
  const what = `whether ${fewOf(hidden)} ${hidden.length === 1 ? "answers" : "answer"}`
  return [
    ...(hidden.length === 0 ? [] : [{ what, needs: "a route to their addresses, or agents beside them" }]),
    ...(views.some(({ replicas }) => replicas.length > 1)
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
export const judgeGroups = (views: ReadonlyArray<GroupView>, muted: ReadonlyArray<string>): ReadonlyArray<string> =>
  sentencesOf(diagnose(groupsReading(views), { muted }).findings).problems

export const replicasById = (views: ReadonlyArray<GroupView>) =>
  Map.groupBy(
    views.flatMap(({ replicas }) => replicas),
    ({ id }) => id
  )

const memberOf = (name: string, replicas: ReadonlyArray<ReplicaView>): EngineMember => {
  const silent = replicas.find(({ answers }) => answers === false)
  return {
    name,
    host: hostOf(replicas[0]?.address),
    version: replicas.find(({ version }) => version !== undefined)?.version,
    silence: silent && causeOf(silent)
  }
}

const causeOf = ({ detail = "no response", isTimeout }: ReplicaView): MemberSilence =>
  isTimeout === true ? { cause: "timedOut", detail } : silenceOf(detail)
