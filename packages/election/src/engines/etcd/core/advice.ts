/** Advice that several rules give. */
import type { EtcdFacts, EtcdRunning } from "./EtcdFacts.ts"

/** How to go on without a majority. */
export const recovery =
  "back up every data directory, and restore a snapshot, or start the most recent member with --force-new-cluster"

/** What to do, and the command that does it if that runs as it stands. */
export interface Advice {
  readonly remedy: string
  readonly command?: string
}

/**
 * Advice that ends in calls of `etcdctl`, each with the members that it goes to. Where they need credentials, the
 * remedy only names them.
 */
export const advise = (
  { needsCredentials }: EtcdFacts,
  remedy: string,
  ...calls: ReadonlyArray<readonly [ReadonlyArray<EtcdRunning>, string]>
): Advice => {
  const lines = calls.map(([to, call]) => `etcdctl --endpoints=${to.map(({ origin }) => origin).join(",")} ${call}`)
  const command = lines.join(" && ")
  // A member chooses its own URL, and the command goes to a shell.
  const isPlain = lines.every((line) => /^[\w ,./:=-]+$/.test(line))
  return needsCredentials || !isPlain
    ? { remedy: `${remedy} (${command}, with your credentials)` }
    : { remedy, command }
}

/** The members that take a change of the cluster. */
export const currentVoters = ({ running }: EtcdFacts): ReadonlyArray<EtcdRunning> =>
  running.filter(({ isVoter, state }) => isVoter && state === "current")

/** For the rules' pages. */
export const credentialsNote =
  "With authentication or TLS, the finding gives the `etcdctl` command, and you add the credentials."
