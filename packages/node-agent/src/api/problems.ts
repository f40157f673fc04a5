/** What a request can fail with: problem details, each with its status. */
import { Schema } from "effect"
import { HttpApiError } from "effect/http-api"

/** This caller may not change the node. */
export class MutationRefused extends HttpApiError.Problem<MutationRefused>()("MutationRefused", {
  type: "urn:coterie:mutation-refused",
  status: 403,
  title: "Refused"
}) {}

/** What was asked for is not there: no such group, or a part of the agent that is off. */
export class NotThere extends HttpApiError.Problem<NotThere>()("NotThere", {
  type: "urn:coterie:not-there",
  status: 404,
  title: "Not found"
}) {}

/** The engine did not answer. */
export class EngineUnavailable extends HttpApiError.Problem<EngineUnavailable>()("EngineUnavailable", {
  type: "urn:coterie:engine-unavailable",
  status: 502,
  title: "The engine did not answer"
}) {}

/** Leadership cannot be handed over as things are; `reason` is a word for scripts. */
export class TransferConflict extends HttpApiError.Problem<TransferConflict>()(
  "TransferConflict",
  { type: "urn:coterie:transfer-conflict", status: 409, title: "Leadership cannot be transferred now" },
  { reason: Schema.String }
) {}

/** The target cannot lead; `reason` is a word for scripts. */
export class TargetUnfit extends HttpApiError.Problem<TargetUnfit>()(
  "TargetUnfit",
  { type: "urn:coterie:target-unfit", status: 412, title: "The target cannot lead" },
  { reason: Schema.String }
) {}

/** There is no leader, or the leader does not answer. */
export class LeaderUnavailable extends HttpApiError.Problem<LeaderUnavailable>()(
  "LeaderUnavailable",
  {
    type: "urn:coterie:leader-unavailable",
    status: 503,
    title: "No leader answers"
  },
  {
    /** Set if the leader could not store a change in time: whether that change may still take effect. */
    mayTakeEffect: Schema.optional(Schema.Boolean)
  }
) {}

/** Invalid assumption: which part of it is wrong, from which letter on (the first is 0), and what would be right. */
export class AssumptionUnreadable extends HttpApiError.Problem<AssumptionUnreadable>()(
  "AssumptionUnreadable",
  { type: "urn:coterie:assumption-unreadable", status: 400, title: "Invalid assumption" },
  { text: Schema.String, part: Schema.String, at: Schema.Int, expected: Schema.String }
) {}

/** The plan for the slots cannot be carried out now; nothing was changed. */
export class BalanceRefused extends HttpApiError.Problem<BalanceRefused>()("BalanceRefused", {
  type: "urn:coterie:balance-refused",
  status: 409,
  title: "Slots cannot be moved now"
}) {}

/** There is no leader, or the leader does not answer. Any agent's status says which agents to start. */
export const leaderUnavailable = ({ detail }: { readonly detail: string }): LeaderUnavailable =>
  new LeaderUnavailable({ detail: `${detail}; coterie status says what to start, then try again` })
