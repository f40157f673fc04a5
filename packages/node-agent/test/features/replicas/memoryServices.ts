/** A host's forwarder and backups, in memory. */

export const forwarderOf = (node, { replicas, state }) => {
  const own = {
    calls: 0,
    wanted: 0,
    ports: [],
    reserved: [],
    past: [],
    inUse: [],
    range: { first: 30_000, last: 30_003 }
  }
  const stateOf = ({ action, group, name, port }) => {
    const wasOpen = own.ports.some((one) => one.name === name && one.port === port && one.isOpen)
    if (own.inUse.includes(port)) return { group, port, isOpen: false, problem: "the port is in use" }
    if (wasOpen && action === "drain") state.log.push(`close ${name}`)
    return { group, name, port, isOpen: action === "keep" ? wasOpen : action === "open" }
  }
  const runs = ({ name }) => replicas.some((one) => one.name === name && one.isRunning)
  return Object.assign(own, {
    forward: async (wanted) => {
      own.calls += 1
      own.wanted = wanted.length
      own.ports = wanted.filter(runs).map(stateOf)
    },
    isSteady: () => own.ports.filter((one) => one.isOpen && runs(one)).length === own.wanted,
    status: async () => ({ address: node, range: own.range, ports: own.ports }),
    reserve: async (ports) => {
      own.past = [...own.past, ...own.reserved].filter((port) => !ports.includes(port))
      own.reserved = ports
    },
    freed: async () => own.past
  })
}

export const storeOf = (node, { replicas }, clock) => {
  const own = {
    files: [],
    pruned: { endedIds: [], superseded: [] },
    problem: "",
    /** What the host's own check says about a new file. */
    draft: {},
    copyProblem: undefined
  }
  return Object.assign(own, {
    status: async () => ({
      schedules: [{ profile: "default", everyMs: 10_000 }],
      copyProblem: own.copyProblem
    }),
    list: async () => own.files,
    prune: async (known) => void (own.pruned = known),
    take: async ({ group, name }, approve) => {
      if (own.problem !== "") throw new Error(own.problem)
      const { id } = replicas.find((one) => one.name === name).spec
      const takenAt = clock.currentTimeMillisUnsafe()
      const verdict = await approve(own.draft)
      own.files.push({
        ...verdict,
        replica: name,
        name: `${node}-${takenAt}`,
        group,
        id,
        takenAt,
        expiresAt: takenAt + 5000,
        sizeBytes: 1,
        isOwn: true
      })
      return own.files.at(-1)
    }
  })
}
