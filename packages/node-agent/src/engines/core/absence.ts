/** Describes why replicas are absent, and claims no more than was seen. */
import type { EngineMember, EngineReading, ReplicaCopy } from "@coterie/election"
import { fewOf } from "@coterie/election/rules"

/** Such as "n2 and n3 are down, and n1 is cut off". */
export const absence = ({ members }: EngineReading, copies: ReadonlyArray<ReplicaCopy>): string => {
  const wordFor = ({ member, state }: ReplicaCopy): string => {
    if (state === "down") return wordForDown(members.find(({ name }) => name === member))
    return state === "cutOff" ? "cut off" : "of unknown state"
  }
  return [...Map.groupBy(copies, wordFor)]
    .map(([word, same]) => {
      const names = [...new Set(same.map(({ member }) => member))]
      return `${fewOf(names)} ${names.length === 1 ? "is" : "are"} ${word}`
    })
    .join(", and ")
}

/** Only a refused connection shows that no process is there. */
const wordForDown = (member: EngineMember | undefined): string => {
  const { cause, isOfPeerPort = false } = member?.silence ?? {}
  if (cause === "refused" && !isOfPeerPort) return "down"
  if (cause === "loading") return "still loading"
  return cause === undefined || cause === "otherCluster" ? "not taking part" : "unreachable"
}
