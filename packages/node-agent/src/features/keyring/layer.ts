/** The keys of all members. */
import type { KeyChange, MemberRing } from "@coterie/membership"
import { Effect } from "effect"
import { HttpApiBuilder } from "effect/http-api"

import { AgentBlocks } from "../../AgentBlocks.ts"
import { jsonAnswer } from "../../api/jsonAnswer.ts"
import { KeyChangeRefused, NotThere } from "../../api/problems.ts"
import { AgentApi } from "../../compat/AgentApi.ts"
import { asOf } from "../groups/groupReports.ts"
import type { KeyringChangeReport, KeyringReport } from "./responses.ts"

/** Answers the group `keyring` of the API. */
export const keyringHandlers = HttpApiBuilder.group(AgentApi, "keyring", (handlers) =>
  Effect.gen(function* () {
    const { config, keyring } = yield* AgentBlocks
    const running =
      keyring === undefined
        ? new NotThere({
            detail:
              config.membership.keys === undefined
                ? "this agent has no keys; set membership.keys_file"
                : "keys are changed when every node seals; take membership.plaintext out on all nodes"
          })
        : Effect.succeed(keyring)
    const change = Effect.fnUntraced(function* (wanted: KeyChange, force?: boolean) {
      const { keyId, rings } = yield* Effect.mapError(
        (yield* running).change(wanted, force),
        ({ detail }) => new KeyChangeRefused({ detail })
      )
      const report = {
        schema: "keyring-change/v1",
        action: wanted._tag,
        keyId,
        ...(yield* reportOf(rings))
      } as const
      return jsonAnswer(report satisfies KeyringChangeReport)
    })

    const reportOf = (rings: ReadonlyArray<MemberRing>) =>
      Effect.map(asOf, (now) => ({
        node: config.node.id,
        asOf: now,
        complete: rings.every(({ detail, state }) => detail === undefined || state === "dead"),
        rings
      }))

    return handlers.handleAll({
      keyring: Effect.fnUntraced(function* () {
        const rings = yield* (yield* running).list
        const report = { schema: "keyring/v1", ...(yield* reportOf(rings)) } as const
        return jsonAnswer(report satisfies KeyringReport)
      }),
      installKey: ({ payload }) => change({ _tag: "install", ...payload }),
      useKey: ({ payload: { force, keyId } }) => change({ _tag: "use", keyId }, force),
      removeKey: ({ payload: { force, keyId } }) => change({ _tag: "remove", keyId }, force)
    })
  })
)
