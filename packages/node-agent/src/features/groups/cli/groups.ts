/** `coterie groups` lists the engine's groups with their leaders. */
import { Effect } from "effect"

import { ask, orCheck } from "../../../cli/client/askAgent.ts"
import { CliFailure, exitCode } from "../../../cli/exit.ts"
import { note, noteMissing, printReport } from "../../../cli/print/output.ts"
import { GroupsApi } from "../api.ts"
import { GroupsReport } from "../responses.ts"
import { describeGroups } from "./describeGroups.ts"

export const showGroups = Effect.fnUntraced(function* (all: boolean) {
  const groups = yield* ask(GroupsApi, (agent) => agent.state.groups()).pipe(orCheck)
  yield* printReport(GroupsReport, groups, (paint) => describeGroups(groups, paint, all))
  yield* noteMissing(groups)
  if (groups.error !== undefined) return yield* new CliFailure({ code: exitCode.unreachable, detail: groups.error })
  if (groups.engine === undefined)
    yield* note(
      "no agent reports an engine with groups; for a Valkey Cluster run coterie engine, otherwise set backend.kind"
    )
})
