/**
 * Membership by SWIM with Lifeguard: random probes, refutable suspicion, and gossip.
 *
 * Each node sends about two packets a second, whatever the size of the cluster. The rules are in `swim/core` and the
 * encoding is in `swim/core/wire`; the other files in `swim/` add keys, time and a transport.
 */
import { Clock, Context, Effect, FiberSet, Layer } from "effect"

import { PeerCalls } from "./calls/PeerCalls.ts"
import { makeKeyring, withoutKeys } from "./keyring/Keyring.ts"
import { makeSetMetadata } from "./members/setMetadata.ts"
import { Membership } from "./Membership.ts"
import { checked } from "./platform/options.ts"
import { capability } from "./swim/core/table/memberRecord.ts"
import { type GenerationFileFailed, nextGeneration, saveGeneration } from "./swim/generationFile.ts"
import { makeLargeLabels } from "./swim/largeLabels.ts"
import { makeRoundTrips } from "./swim/roundTrips.ts"
import { drawInstance, type FrameKeys, makeFrameTrust } from "./swim/seal/frameTrust.ts"
import { Swim } from "./swim/Swim.ts"
import { makePassages } from "./swim/swimJoin.ts"
import { makeSwimMembers } from "./swim/swimMembers.ts"
import { runLoop } from "./swim/swimMetrics.ts"
import { makeSwimPublisher } from "./swim/swimNews.ts"
import { makeSwimNode, type SwimNode } from "./swim/swimNode.ts"
import { makeSwimOperations } from "./swim/swimOperations.ts"
import { settingsOf, SwimOptions, type SwimOptionsInput, SwimOptionsInvalid } from "./swim/SwimOptions.ts"
import { SwimTransport } from "./swim/SwimTransport.ts"

const build = Effect.fnUntraced(function* (input: SwimOptionsInput) {
  const options = yield* checked(SwimOptions, SwimOptionsInvalid, input)
  const transport = yield* SwimTransport
  const keys = yield* keysOf(options)
  const instance = drawInstance()
  const self = yield* recordOf(options, transport.address, instance)
  const run = yield* FiberSet.makeRuntime()
  const publisher = yield* makeSwimPublisher(run)

  const node: SwimNode = yield* makeSwimNode({
    self,
    settings: settingsOf(options),
    trust: makeFrameTrust({ label: options.cluster, keys, instance }),
    transport,
    run,
    saveGeneration: (generation) => {
      if (options.generationFile !== undefined) saveGeneration(options.generationFile, generation)
    },
    onNews: (news) => {
      passages.onNews(news)
      labels.onNews(news)
      roundTrips.onNews(news, driver.nowMillis())
      publisher.publish(members, news)
    },
    onPeerRefused: publisher.peerRefused,
    settled: () => {
      const change = members.ownChange(driver.nowMillis())
      if (change !== undefined) publisher.publishChange(change)
      passages.settled()
    }
  })
  const { driver, handler, state } = node
  const labels = yield* makeLargeLabels(node, run, (news) => publisher.publish(members, news))
  const members = makeSwimMembers(state, driver.nowMillis(), labels.of)
  const passages = makePassages(state, driver)
  const roundTrips = makeRoundTrips()

  yield* untilClosed(node)
  yield* transport.serve(handler)
  driver.start()
  if (options.metadata !== undefined) labels.announce(options.metadata)
  const seeds = options.seeds?.filter((seed) => seed !== transport.address) ?? []
  if (seeds.length > 0) run(passages.enter(seeds))

  const membership = Membership.of({
    self: options.self,
    members: Effect.sync(members.list),
    changes: publisher.changes,
    join: passages.join,
    leave: passages.leave,
    setMetadata: makeSetMetadata((metadata) => Effect.sync(() => labels.announce(metadata)))
  })
  const keyring = "keyring" in keys ? withoutKeys(keys.keyring) : undefined
  return Context.make(Membership, membership).pipe(
    Context.add(Swim, makeSwimOperations(node, { publisher, passages, roundTrips }, keyring)),
    Context.add(PeerCalls, { ...node.peerCalls, cluster: options.cluster })
  )
})

/** Shows the loop as running until the scope closes and the node stops. */
const untilClosed = Effect.fnUntraced(function* ({ driver, report }: SwimNode) {
  yield* runLoop
  const stop = Effect.sync(() => {
    driver.stop()
    report()
  })
  yield* Effect.addFinalizer(() => stop)
})

const keysOf = Effect.fnUntraced(function* ({ currentKey, keys, sealing }: SwimOptions) {
  if (currentKey !== undefined) return { mode: "changing", currentKey } satisfies FrameKeys
  if (keys === undefined) return { mode: "plain" } satisfies FrameKeys
  const keyring = yield* makeKeyring(keys).pipe(
    Effect.mapError(({ message }) => new SwimOptionsInvalid({ detail: message }))
  )
  return { mode: sealing ?? "aes", keyring } satisfies FrameKeys
})

/** This process as it announces itself; its labels come afterwards. */
const recordOf = Effect.fnUntraced(function* (options: SwimOptions, address: string, instance: string) {
  // A `TestClock` can show a fraction, which the wire would drop.
  const wallMillis = Math.floor(yield* Clock.currentTimeMillis)
  const { generationFile, self } = options
  const generation = generationFile === undefined ? wallMillis : yield* nextGeneration(generationFile, wallMillis)
  return {
    kind: "alive",
    id: self,
    generation,
    instance,
    incarnation: 0,
    address,
    metadata: {},
    versions: { min: 1, current: 1, max: 1 },
    capabilities: capability.streamPing
  } as const
})

/** Provides `Membership` by the SWIM gossip protocol, for members that come and go. */
export const SwimMembership = {
  /**
   * Joins through `seeds` in the background, and retries until one responds. It stops with its scope, without telling
   * the peers: call `Membership.leave` first to be seen as `left`. If it fails, it does so before anything starts.
   */
  layer: (
    options: SwimOptionsInput
  ): Layer.Layer<Membership | Swim | PeerCalls, SwimOptionsInvalid | GenerationFileFailed, SwimTransport> =>
    Layer.effectContext(build(options))
} as const
