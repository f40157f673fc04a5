/** An operator creates, resizes or deletes a group of the agents' list. A refusal changes nothing. */
import { fewOf, listed, plural, shellLine } from "@coterie/election/rules"
import { replicaName } from "@coterie/rebalancer/replicas"
import { Effect, Random, Schedule } from "effect"

import { NotThere } from "../../../api/problems.ts"
import { EventLog } from "../../../runtime/events/EventLog.ts"
import { GroupChangeRefused } from "../api.ts"
import { isValidCount } from "../coordinator/followWanted.ts"
import type { Look } from "../coordinator/keepRecords.ts"
import { lookAt } from "../coordinator/takeStep.ts"
import type { GroupTools, Term } from "../coordinator/Term.ts"
import { whyUnable } from "../core/explainTargets.ts"
import { awaitedBy, holdersOf, isBeingFounded, nameHeldBy } from "../core/followListing.ts"
import { newIdentity } from "../core/identity.ts"
import { isGroupName, union, withDeletion } from "../core/listing.ts"
import { groupState } from "../core/overview.ts"
import { nodeOfMember, responds, type Sources } from "../core/Sources.ts"
import { runsProfile, takesReplicas } from "../core/targets.ts"
import type { GroupChange } from "../responses.ts"
import type { ListedGroup, Listing } from "./Listing.ts"
import type { CreateRequest, DeleteRequest, FoundingOrder } from "./messages.ts"

const groupsMax = 1000

export const refuse = (detail: string) => new GroupChangeRefused({ detail })

export const announce = (reason: string) =>
  EventLog.use((log) => log.record({ _tag: "notice", notice: "Replicas", reason }))

/** The list, unless the host's `wanted` owns this group or all of them. */
const listFor = Effect.fnUntraced(function* (group: string, { tools }: Term) {
  const { entry, wanted } = (yield* lookAt(group, tools)).picture
  const isHosts = wanted !== undefined && entry === undefined
  if (tools.list !== undefined && !isHosts) return tools.list
  const owned = tools.list === undefined ? "the list of groups" : `group ${group}`
  return yield* refuse(`the wanted() of this program's own host owns ${owned}; change it there`)
})

/** A first replica is of no use unless the agents may then grow its group. */
export const tokenToAct = ({ policy, tools: { token } }: Term) => {
  if (policy.mode !== "act" || token === undefined)
    return Effect.fail(refuse("the agents only advise; set replicas.mode: act"))
  if (policy.isPaused) return Effect.fail(refuse("the agents are paused; run coterie resume first"))
  return policy.unreadable === undefined ? Effect.succeed(token) : Effect.fail(refuse(policy.unreadable))
}

/** The order for a first replica on the node, under an id that supersedes every earlier one of the name. */
export const orderFor = Effect.fnUntraced(function* (
  { node, profile, token }: { readonly node: string; readonly profile: string; readonly token: number },
  { picture }: Look,
  tools: GroupTools
) {
  const name = replicaName(node, yield* Random.nextIntBetween(0, 2 ** 32 - 1))
  const alone = { voters: [name], members: [name], addresses: [] }
  const identity = newIdentity(alone, picture.latestIdentity, yield* tools.records.origin)
  const spec = { id: identity.id, profile }
  return { token, group: picture.group, name, spec, identity } satisfies FoundingOrder
})

const checkCount = (replicas: number) =>
  isValidCount(replicas) ? Effect.void : Effect.fail(refuse(`a group has 3 to 15 replicas, not ${replicas}`))

/** The nodes that could take a replica of the profile. */
const enoughNodes = Effect.fnUntraced(function* (replicas: number, profile: string, { nodes }: Sources) {
  const all = [...nodes.values()]
  const profiles = union(...all.map((node) => node.profiles ?? []))
  if (!profiles.includes(profile))
    return yield* refuse(
      `no node can run the profile ${profile}; ${profiles.length > 0 ? `the nodes have ${listed(profiles)}; ` : ""}check replicas.profiles, and that its program is installed`
    )
  const able = all.filter((node) => takesReplicas(node) && runsProfile(node, profile)).map(({ id }) => id)
  if (able.length >= replicas) return able
  const which = able.length === 0 ? "none" : `only ${listed(able)}`
  const reasons = whyUnable(profile, { nodes })
  return yield* refuse(
    `${replicas} replicas need ${replicas} nodes with the profile ${profile}, and ${which} can take one; ${reasons.length === 0 ? "add a node" : reasons.join("; ")}`
  )
})

/** `stalled` is the id of a founding that the coordinator begins again by itself. */
export const createGroup = Effect.fnUntraced(function* (
  request: CreateRequest,
  term: Term,
  stalled?: string
) {
  const { backupAt, by, dryRun, group, profile, replicas } = request
  const { tools } = term
  const list = yield* listFor(group, term)
  if (!isGroupName(group))
    return yield* refuse(
      `a group's name has 1 to 63 lower-case letters, digits and inner hyphens, such as acme-1, not ${JSON.stringify(group)}`
    )
  yield* checkCount(replicas)
  const token = yield* tokenToAct(term)
  let founded: { readonly node: string; readonly order: FoundingOrder } | undefined
  const begin = Effect.fnUntraced(function* (listing: Listing) {
    // A restore begins without an order from here, so only its node knows whether it is under way.
    const first = listing.group?.founding?.node
    if (first !== undefined && responds((yield* tools.sources).nodes.get(first)))
      yield* tools.reports.refresh(first, group)
    const look = yield* lookAt(group, tools)
    if (stalled !== undefined && listing.group?.id !== stalled) return listing
    if (yield* isRepeated(request, listing, look)) return listing
    const node = yield* firstNode(request, look, term)
    if (dryRun === true) return listing
    const order = yield* orderFor({ node, profile, token }, look, tools)
    founded = { node, order }
    const founding = { source: backupAt === undefined ? "empty" : "backup", node } as const
    const rest = listing.group === undefined ? listing : abandoning(listing, listing.group, look)
    return { ...rest, group: { id: order.spec.id, replicas, profile, founding } }
  })
  yield* list.change(group, begin)
  const id = list.listings.get(group)?.group?.id
  if (founded === undefined) {
    const isDone = id !== undefined && backupAt === undefined
    const sentence = `group ${group} ${isDone ? "exists already" : "can be created"}`
    return { group, id, isDone, sentences: [sentence] } satisfies GroupChange
  }
  const { node, order } = founded
  if (backupAt === undefined) yield* list.launch(node, order, tools)
  yield* announce(
    `${group}: ${by} ${backupAt === undefined ? "created it" : "began to restore it from a backup"} on ${node}`
  )
  const sentences = [`group ${group} begins on ${node}, with the id ${order.spec.id}`]
  return { group, id, isDone: true, sentences, order: backupAt === undefined ? undefined : order }
})

const deleteLine = (name: string) => shellLine(["coterie", "group", "delete", name])

const checkFree = Effect.fnUntraced(function* (name: string, listing: Listing, { picture, sources }: Look) {
  const holders = nameHeldBy(name, listing, sources)
  if (holders.length > 0)
    return yield* refuse(
      `the deleted group ${name} could still serve on ${listed(holders)}; start or decommission ${holders.length === 1 ? "that node" : "those nodes"}, or choose another name`
    )
  if (picture.replicas.length > 0)
    return yield* refuse(
      `${fewOf(holdersOf(picture, sources))} may have replicas of ${name}; run ${deleteLine(name)}`
    )
  const count = [...(sources.listings?.values() ?? [])].filter((one) => one.group !== undefined).length
  if (count >= groupsMax) return yield* refuse(`the list is full at ${groupsMax} groups; delete one first`)
})

/** Whether the group exists as the request wants it. Fails if the name is taken in any other way. */
const isRepeated = Effect.fnUntraced(function* (request: CreateRequest, listing: Listing, look: Look) {
  const { backupAt, group: name, profile, replicas } = request
  const [{ group }, { picture, sources }] = [listing, look]
  const remove = deleteLine(name)
  if (group === undefined) return yield* Effect.as(checkFree(name, listing, look), false)
  const wasReady = picture.replicas.some(
    ({ record, spec }) => spec?.id === group.id && record?.wanted !== undefined
  )
  const isStalled = groupState(picture) === "unavailable" && !isBeingFounded(name, sources) && !wasReady
  if (group.founding !== undefined && isStalled) {
    if (group.founding.source === "empty" || backupAt !== undefined) return false
    return yield* refuse(
      `the restore of ${name} was cut off; give its file again with --from, or run ${remove}`
    )
  }
  if (backupAt !== undefined)
    return yield* refuse(
      `group ${name} exists, so nothing was restored; choose another name, or run ${remove}`
    )
  if (group.replicas === replicas && group.profile === profile) return true
  return yield* refuse(
    `group ${name} exists, with ${group.replicas} replicas and the profile ${group.profile}; coterie group set changes the number`
  )
})

const firstNode = Effect.fnUntraced(function* (request: CreateRequest, look: Look, term: Term) {
  const { backupAt, group, profile, replicas } = request
  const able = yield* enoughNodes(replicas, profile, look.sources)
  if (backupAt !== undefined && !able.includes(backupAt))
    return yield* refuse(
      `${backupAt} cannot take a replica of the profile ${profile}; send the backup to the agent of ${listed(able.slice(0, 3), "or")}`
    )
  const places = yield* Effect.mapError(term.tools.placer.anew(group, { replicas, profile }, term), (error) =>
    refuse([error.message, ...whyUnable(profile, look.sources)].join("; "))
  )
  // A node on which the last attempt has failed is then not chosen every time.
  return backupAt ?? places[yield* Random.nextIntBetween(0, places.length - 1)]?.node ?? ""
})

const abandoning = (listing: Listing, { founding, id }: ListedGroup, { picture, sources }: Look): Listing => {
  const nodes = union(holdersOf(picture, sources), founding === undefined ? [] : [founding.node])
  return withDeletion(listing, { ids: [id], nodes, voters: [], isAbandoned: true })
}

/** A restore that has failed leaves no group behind. Fails if the group is no longer the one that was restored. */
export const endRestore = Effect.fnUntraced(function* (
  { group, hasFailed, id }: { readonly group: string; readonly id: string; readonly hasFailed: boolean },
  term: Term
) {
  const list = yield* listFor(group, term)
  const node = list.listings.get(group)?.group?.founding?.node
  if (node !== undefined) yield* term.tools.reports.refresh(node, group)
  yield* list.change(group, (listing) =>
    Effect.map(lookAt(group, term.tools), (look) =>
      hasFailed && listing.group?.id === id && listing.group.founding !== undefined
        ? abandoning(listing, listing.group, look)
        : listing
    )
  )
  yield* list.forget(group)
  if (list.listings.get(group)?.group?.id !== id)
    return yield* refuse(`nothing was restored: group ${group} has been deleted or created again meanwhile`)
})

export const noSuchGroup = (group: string) =>
  new NotThere({ detail: `there is no group ${group}; coterie replicas lists the groups` })

export const resizeGroup = Effect.fnUntraced(function* (
  { by, group, replicas }: { readonly group: string; readonly replicas: number; readonly by: string },
  term: Term
) {
  const list = yield* listFor(group, term)
  yield* checkCount(replicas)
  const resize = Effect.fnUntraced(function* (listing: Listing) {
    if (listing.group === undefined) return yield* noSuchGroup(group)
    if (listing.group.replicas === replicas) return listing
    if (replicas > listing.group.replicas)
      yield* enoughNodes(replicas, listing.group.profile, yield* term.tools.sources)
    return { ...listing, group: { ...listing.group, replicas } }
  })
  yield* list.change(group, resize)
  yield* announce(`${group}: ${by} set it to ${replicas} replicas`)
  const sentences = [`group ${group} should have ${replicas} replicas`]
  return { group, id: list.listings.get(group)?.group?.id, isDone: true, sentences } satisfies GroupChange
})

export const deleteGroup = Effect.fnUntraced(function* (request: DeleteRequest, term: Term) {
  const { by, dryRun = false, group } = request
  const { tools } = term
  const list = yield* listFor(group, term)
  let preview: GroupChange | undefined
  const remove = Effect.fnUntraced(function* (listing: Listing) {
    const { id, deletion } = deletionOf(listing, yield* lookAt(group, tools))
    if (id === undefined)
      return listing.deletions === undefined && request.id === undefined ? yield* noSuchGroup(group) : listing
    if (request.id !== id && !(dryRun && request.id === undefined))
      return yield* refuse(
        `group ${group} has the id ${id}, and the request has ${request.id === undefined ? "none" : `the id ${request.id}`}; a dry run returns the current one`
      )
    const sentence = `this stops all replicas of group ${group}, and gives up all of its data`
    preview = { group, id, isDone: false, sentences: [sentence] }
    return dryRun ? listing : withDeletion(listing, deletion)
  })
  yield* list.change(group, remove)
  if (dryRun && preview !== undefined) return preview
  if (preview !== undefined) yield* announce(`${group}: ${by} deleted it`)
  const awaited = yield* spreadDeletion(group, tools)
  const rest = `${plural(awaited.length, "node")} may still have a replica, which is removed later: ${listed(awaited)}`
  const sentences = [`group ${group} is deleted`, ...(awaited.length === 0 ? [] : [rest])]
  return { group, id: preview?.id, isDone: true, sentences } satisfies GroupChange
})

/** A leftover of a group that the list does not know can be deleted too. */
const deletionOf = ({ group }: Listing, { picture, sources }: Look) => {
  const reported = picture.replicas.flatMap(({ spec }) => spec?.id ?? [])
  const { earlier, founding, id = reported.toSorted()[0] } = group ?? {}
  const voters = (picture.latestIdentity?.voters ?? []).flatMap(
    (one) => nodeOfMember(one, sources.nodes) ?? []
  )
  // If no node that responds knows the group, it may be on any of the others.
  const unknown = voters.length === 0 && founding === undefined
  const silent = [...sources.nodes.values()].flatMap((node) => (unknown && !responds(node) ? [node.id] : []))
  const deletion = {
    ids: union(id === undefined ? [] : [id], earlier?.ids ?? [], reported),
    nodes: union(holdersOf(picture, sources), earlier?.nodes ?? [], founding ? [founding.node] : [], silent),
    voters: founding === undefined ? union(voters, silent) : []
  }
  return { id, deletion }
}

/** Tells every node, and waits a while for those that respond. Returns the nodes that have yet to obey. */
const spreadDeletion = Effect.fnUntraced(function* (group: string, { reports, sources }: GroupTools) {
  const awaited = Effect.map(sources, (now) => {
    const deletions = now.listings?.get(group)?.deletions ?? []
    const all = union(...deletions.map((deletion) => awaitedBy(deletion, group, now)))
    return { all, live: all.filter((id) => responds(now.nodes.get(id))) }
  })
  const tell = (nodes: ReadonlyArray<string>) =>
    Effect.forEach(nodes, (node) => reports.refresh(node, group), { concurrency: "unbounded" })
  yield* tell([...(yield* sources).nodes.values()].filter(responds).map(({ id }) => id))
  yield* Effect.tap(awaited, ({ live }) => tell(live)).pipe(
    Effect.repeat({ until: ({ live }) => live.length === 0, schedule: Schedule.spaced("250 millis") }),
    Effect.timeoutOption("20 seconds")
  )
  return (yield* awaited).all
})
