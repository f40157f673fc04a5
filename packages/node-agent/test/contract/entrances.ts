/**
 * The ways into a cluster. To give a new entrance the whole contract, add its line here.
 *
 * `lacks` names what an entrance does not offer, with the reason. A promise that needs it does not apply.
 */
import { inProcesses, onLayerLocal, onTestAgents, onTestCluster, onTestShards } from "./clusters.ts"

const withoutEffect = { effect: "has no context of Effect" }
const onlyLeader = {
  ...withoutEffect,
  shards: "runs no shards",
  job: "runs no jobs",
  choice: "has work in every process"
}
const onlyJobs = {
  ...withoutEffect,
  shards: "runs no shards",
  task: "has no leader's task",
  promptness: "takes a lease only for each tick"
}
const onlyShards = { task: "has no leader's task", job: "runs no jobs" }
const inMemory = { ...onlyShards, disk: "keeps nothing over a full stop" }

const amongVoters = {
  promptness: "makes voters wait out their votes, which only virtual time can tell from a longer wait"
}

const at = (place, program, lacks = {}) => ({
  open: inProcesses,
  spec: { place, program },
  lacks: { ...lacks, ...(place === "peers" && amongVoters) }
})

export const realEntrances = {
  "lead on a store": at("store", "lead", onlyLeader),
  "lead among peers": at("peers", "lead", onlyLeader),
  "joinElection on a store": at("store", "joinElection", onlyLeader),
  "joinElection among peers": at("peers", "joinElection", onlyLeader),
  openJobs: at("store", "openJobs", onlyJobs),
  "runShards on a store": at("store", "runShards", { ...onlyShards, ...withoutEffect }),
  "runShards among peers": at("peers", "runShards", { ...onlyShards, ...withoutEffect }),
  "ShardCluster on a store": at("store", "ShardCluster"),
  "ShardCluster among peers": at("peers", "ShardCluster"),
  "layers on a store": at("store", "layers"),
  "layers among voters": at("peers", "layers"),
  "an agent on a store": at("store", "agent"),
  "an agent among voters": at("peers", "agent")
}

export const testEntrances = {
  TestCluster: { open: onTestCluster, spec: { place: "peers" }, lacks: {} },
  testShards: { open: onTestShards, lacks: { ...inMemory, ...withoutEffect } },
  layerLocal: { open: onLayerLocal, lacks: { ...inMemory, others: "has only one process" } }
}

/** Too slow for the gate. */
export const testAgents = { "agents in a TestCluster": { open: onTestAgents, spec: { place: "peers" }, lacks: {} } }

/** The changes that the manual allows while the service runs. */
export const rollingChanges = [
  ["lead on a store", "joinElection on a store"],
  ["lead among peers", "joinElection among peers"],
  ["runShards on a store", "ShardCluster on a store"],
  ["ShardCluster on a store", "runShards on a store"],
  ["runShards among peers", "ShardCluster among peers"],
  ["ShardCluster among peers", "runShards among peers"],
  ["openJobs", "ShardCluster on a store"]
]

/** The changes that need a stop of all processes. The number of shards moves along only where the last element says so. */
export const changesAfterStop = [
  ["lead on a store", "lead among peers"],
  ["lead among peers", "lead on a store"],
  ["ShardCluster on a store", "ShardCluster among peers"],
  ["ShardCluster on a store", "an agent among voters"],
  ["ShardCluster on a store", "layers on a store", "keeps the number"],
  ["ShardCluster among peers", "layers among voters", "keeps the number"],
  ["an agent among voters", "an agent on a store", "keeps the number"],
  ["an agent on a store", "an agent among voters", "keeps the number"]
]
