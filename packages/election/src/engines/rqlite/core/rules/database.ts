/** SQLite databases that are unusable. */
import { listed } from "../../../diagnosis/core/names.ts"
import { type Detection, rule } from "../../../diagnosis/core/rule.ts"
import { notFollowing } from "../../../raft/core/rules/cases.ts"
import { replacing } from "../../../raft/core/wording.ts"
import type { RqliteHealth } from "../../RqliteSurvey.ts"
import { momentMillis, type RqliteView } from "../RqliteFacts.ts"

const where = ({ running }: RqliteView, test: (health: RqliteHealth) => boolean) =>
  running.filter(({ last }) => last.health !== undefined && test(last.health))

const notReady = rule({
  code: "rqlite.notReady",
  level: "problem",
  lasts: momentMillis,
  impairs: "copy",
  explains: notFollowing,
  detect: (view: RqliteView) =>
    where(view, ({ isReady }) => !isReady)
      .filter(({ last }) => last.leader !== undefined)
      .map(({ id, name }): Detection => ({
        members: [name],
        level: id === view.leader?.id ? "outage" : "problem"
      })),
  summary: ({ members }) => `${listed(members)} has a leader, but is not ready for requests`,
  remedy: "an automatic restore may take a minute for each GB of data; after that, check its log",
  page: {
    meaning:
      "A node refuses requests although it has a leader, as during an automatic restore. On the leader, that is an outage.",
    seen: "Its `/status` says that it is not ready.",
    remedy: "Wait up to a minute for each GB that it restores. After that, read the node's log."
  }
})

const openTransaction = rule({
  code: "rqlite.openTransaction",
  level: "outage",
  lasts: momentMillis,
  detect: (view: RqliteView) =>
    where(view, ({ database }) => database?.isInTransaction === true)
      .filter(({ id }) => id === view.leader?.id)
      .map(({ name }) => ({ members: [name] })),
  summary: ({ members }) =>
    `a client has sent BEGIN and left the transaction open on ${listed(members)}, so no read sees later writes`,
  remedy: "send COMMIT to keep these writes, or ROLLBACK to drop them",
  page: {
    meaning:
      "A client has sent `BEGIN` and has not ended the transaction. All later writes fall into it, so no read sees them.",
    seen: "The leader's `/status` shows the open transaction.",
    remedy: "Send `COMMIT` to keep these writes, or `ROLLBACK` to drop them."
  }
})

const databaseUnreadable = rule({
  code: "rqlite.databaseUnreadable",
  level: "problem",
  lasts: momentMillis,
  impairs: "copy",
  explains: notFollowing,
  detect: (view: RqliteView) =>
    where(view, ({ database }) => database === undefined).map(({ name }) => ({ members: [name] })),
  summary: ({ members }) => `${listed(members)} cannot query its SQLite database`,
  remedy: ({ members }, view) =>
    `if a client has created a table named pragma_page_count, rename or drop it; otherwise check the node's log, its disk and its limit of file descriptors, and restart it; if that does not help, ${replacing(view, members)}`,
  page: {
    meaning: "A node cannot query its own SQLite database.",
    seen: "Its `/status` has no figures for the database.",
    remedy:
      "If a client has created a table named `pragma_page_count`, rename or drop it: it breaks the query behind these figures on every node. Otherwise check the node's log, its disk and its limit of file descriptors, and restart it. If that does not help, replace it."
  }
})

const walLost = rule({
  code: "rqlite.walLost",
  level: "problem",
  atStop: "unsafe",
  lasts: momentMillis,
  impairs: "copy",
  detect: (view: RqliteView) =>
    where(view, ({ database }) => database?.lacksWal === true).map(({ name }) => ({ members: [name] })),
  summary: ({ members }) => `the WAL file of ${listed(members)} is gone, so a restart may lose rows there`,
  remedy: ({ members }, view) => `keep other programs away from its SQLite file; ${replacing(view, members)}`,
  page: {
    meaning:
      "Another program has opened and closed a node's SQLite file, and has deleted its WAL. The node goes on with the deleted file, so nothing fails until it restarts and loses rows.",
    seen: "By the sizes in its `/status`, the database has pages that are neither in its file nor in a WAL.",
    remedy: "Keep other programs away from that file, and replace the node."
  }
})

export const databaseRules = [notReady, openTransaction, databaseUnreadable, walLost]
