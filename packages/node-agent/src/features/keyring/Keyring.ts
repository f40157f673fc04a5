/** The keys of all members. */
import type { ClusterKeyring } from "@coterie/membership"
import { Context } from "effect"

/** Lists and changes the keys everywhere. Provided only while all traffic between peers is encrypted. */
export class Keyring extends Context.Service<Keyring, ClusterKeyring>()(
  "@coterie/node-agent/features/keyring/Keyring"
) {}
