/** Starts the feature `keyring`. */
import {
  type ClusterKeyring,
  type KeyChange,
  makeClusterKeyring,
  type MemberRing,
  Membership
} from "@coterie/membership"
import { Context, Duration, Effect, Layer } from "effect"

import { jsonAnswer } from "../../api/jsonAnswer.ts"
import { asOf } from "../../api/responses.ts"
import { serve, serveNotThere } from "../../api/Routes.ts"
import type { RuntimeConfig } from "../../config/runtimeConfig.ts"
import { PeerNetwork } from "../../peers/PeerNetwork.ts"
import { Status } from "../../runtime/status/Status.ts"
import { KeyringGroup } from "./api.ts"
import { mixedKeys } from "./core/rules.ts"
import { Keyring } from "./Keyring.ts"
import { KeyChangeRefused, type KeyringChangeReport, type KeyringReport } from "./responses.ts"

/** Provides `Keyring` and serves its routes; they answer 404 while this agent has no keys to change. */
export const keyringLayer = (config: RuntimeConfig) =>
  Layer.effectContext(
    Effect.gen(function* () {
      const { calls, keyring: own } = yield* PeerNetwork
      if (own === undefined) return yield* Effect.as(serveNotThere(KeyringGroup, whyDisabled(config)), Context.empty())
      const keyring = yield* makeClusterKeyring(own, yield* Membership, calls)
      yield* serveKeyring(keyring, config.node.id)
      yield* reportMixedKeys(keyring)
      const provided: Context.Context<never> = Context.make(Keyring, keyring)
      return provided
    })
  )

const whyDisabled = ({ membership }: RuntimeConfig): string =>
  membership.keys === undefined
    ? "this agent has no keys; set membership.keys_file"
    : "keys can be changed only when every node encrypts; remove membership.plaintext on all nodes"

/** Reports a problem in the status while the agents encrypt with different keys. */
const reportMixedKeys = Effect.fnUntraced(function* (keyring: ClusterKeyring) {
  const { members } = yield* Membership
  const read = Effect.map(keyring.list, (rings) => ({ findings: mixedKeys.find(rings) }))
  // Every agent calls all others, so a large cluster polls less often. Each agent then serves at most one call a
  // second.
  const pause = Effect.flatMap(members, ({ length }) => Effect.sleep(Duration.seconds(Math.max(60, length))))
  yield* (yield* Status).reportFindings("keys", {
    read,
    watch: (report) => pause.pipe(Effect.andThen(read), Effect.flatMap(report), Effect.forever)
  })
})

const serveKeyring = Effect.fnUntraced(function* (keyring: ClusterKeyring, node: string) {
  const change = Effect.fnUntraced(function* (wanted: KeyChange, force?: boolean) {
    const { keyId, rings } = yield* Effect.mapError(
      keyring.change(wanted, force),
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
      node,
      asOf: now,
      complete: rings.every(({ detail, state }) => detail === undefined || state === "dead"),
      rings
    }))

  yield* serve(KeyringGroup, {
    keyring: Effect.fnUntraced(function* () {
      const rings = yield* keyring.list
      const report = { schema: "keyring/v1", ...(yield* reportOf(rings)) } as const
      return jsonAnswer(report satisfies KeyringReport)
    }),
    installKey: ({ payload }) => change({ _tag: "install", ...payload }),
    useKey: ({ payload: { force, keyId } }) => change({ _tag: "use", keyId }, force),
    removeKey: ({ payload: { force, keyId } }) => change({ _tag: "remove", keyId }, force)
  })
})
