/** What the built-in host reports about its own node. */
import { rule } from "@coterie/election/rules"

export interface HostFacts {
  readonly node: string
  readonly broken: ReadonlyArray<{ readonly group: string; readonly name: string; readonly why: string }>
  /** Why the record in a replica's directory cannot be read. */
  readonly unreadable: ReadonlyArray<string>
}

const cannotRun = rule({
  code: "replicas.cannotRun",
  level: "problem",
  detect: ({ broken }: HostFacts) => broken.map((one) => ({ ...one, members: [one.name] })),
  summary: ({ group, name, why }) => `${name} of group ${group} cannot run: ${why}`,
  remedy: "fix the cause, or let the agents rebuild the replica after replicas.replaceAfter",
  page: {
    meaning: "The built-in host cannot start a replica, so its group has one voter fewer.",
    seen: "The replica's data is gone, or five starts in a row have failed. Only the agent on its node shows this finding.",
    remedy:
      "Read the replica's log, and fix its profile or its disk; the host keeps trying. Otherwise the agents rebuild it after `replicas.replaceAfter`."
  }
})

const unreadableRecord = rule({
  code: "replicas.unreadableRecord",
  level: "problem",
  detect: ({ node, unreadable }: HostFacts) =>
    unreadable.length === 0 ? [] : [{ members: [node], unreadable }],
  summary: ({ unreadable }) => `the host ignores a replica's directory: ${unreadable.join("; ")}`,
  remedy:
    "restore the file, or end the replica's process and move its directory away; then restart the agent",
  page: {
    meaning: "The built-in host neither starts, stops nor deletes this replica.",
    seen: "When the agent started, `replica.json` in the replica's directory was missing or damaged.",
    remedy:
      "Restore the file, or end the replica's process and move its directory away. Then restart the agent."
  }
})

export const hostRules = [cannotRun, unreadableRecord]
