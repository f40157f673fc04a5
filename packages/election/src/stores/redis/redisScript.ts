/** A lease and its notes as one hash, and the script that reads and changes it in one step. */
import { Effect, Schema } from "effect"

import { ProtocolViolation } from "../../ConsensusGroups.ts"
import type { LeaseNote } from "../LeaseStore.ts"
import type { RedisReading } from "./core/redisLease.ts"

/** Without the offsets, a replica that is still loading looks like one that can confirm a write, or like none. */
export const noOffsets =
  "the server reports no offsets for its replicas, like Dragonfly, so no write can be confirmed; use Redis, Valkey, or a server without replicas"

/**
 * Arguments: the Sentinels' configuration epoch; the server that the witnesses have named to the caller; the caller's
 * clock; the operation; the time of the notes that the caller remembers; those notes if the server has lost them; the
 * operation's own.
 *
 * The field `server` has the replication id of the last takeover or renewal, and `named` has that id with the
 * configuration epoch; a lease that an earlier release has stored has only `server`. A release sets neither: it may
 * come from a holder whose successor the server has forgotten. A server that these fields do not name does nothing
 * until the witnesses have named it.
 *
 * A primary also gets a new replication id when its first replica or a backup connects, and an hour after the last has
 * left. It has lost nothing then, so it goes by the id in `server` until the next takeover or renewal. That writes the
 * new id. The field `process` proves that case: the process is the same, and has received nothing as a replica since. A
 * promotion shows in `master_replid2` as well, which `CONFIG RESETSTAT` does not reset.
 *
 * `INFO` takes most of the script's time, so only a takeover, a renewal or a new replication id reads all three
 * sections.
 *
 * Numbers stay text where they can, because Lua prints only 14 digits. Epochs and the notes' time rise with the
 * server's clock, in ms. If a script cannot read that clock, the caller's stands in.
 */
export const leaseScript = `
local info = redis.call('INFO', 'replication')
if not info:find('role:master', 1, true) then return redis.error_reply('READONLY this server is a replica') end
local fields, sections = {}, {}
local function get(field)
  fields[field] = fields[field] or redis.call('HGET', KEYS[1], field) or ''
  return fields[field]
end
local function set(...)
  redis.call('HSET', KEYS[1], ...)
  local given = { ... }
  for index = 1, #given, 2 do fields[given[index]] = given[index + 1] end
end
local function about(section, pattern)
  sections[section] = sections[section] or redis.call('INFO', section)
  return sections[section]:match(pattern)
end
local hasReplicas = info:find('connected_slaves:[1-9]')
if hasReplicas and not info:find('slave0:[^\\n]*offset=') and (info:find('slave0:') or about('server', 'dragonfly_version:')) then
  return redis.error_reply('ERR ${noOffsets}')
end
local function runId() return about('server', 'run_id:(%x+)') end
local function received() return about('stats', 'total_net_repl_input_bytes:(%d+)') end
local function processAs(id) return id .. '/' .. (runId() or '') .. '/' .. (received() or '') end
local replid = info:match('master_replid:(%x+)')
local isUnchanged = get('server') ~= replid and get('process') ~= '' and runId() and received()
  and info:find('master_replid2:0+%s') and get('process') == processAs(get('server'))
local configEpoch, named, callerMillis = table.remove(ARGV, 1), table.remove(ARGV, 1), table.remove(ARGV, 1)
local server = (isUnchanged and get('server') or replid) .. '/' .. configEpoch
local operation, knownAt, known = ARGV[1], ARGV[2], ARGV[3]
local function stamp()
  server = replid .. '/' .. configEpoch
  set('server', replid, 'named', server, 'process', processAs(replid))
end
local function number(field) return tonumber(get(field)) or 0 end
local function millis()
  local time = redis.pcall('TIME')
  if time[1] then return time[1] * 1000 + math.floor(time[2] / 1000) end
  return tonumber(about('server', 'server_time_usec:(%d+)%d%d%d') or callerMillis)
end
local function rising(least) return string.format('%.0f', math.max(least, millis())) end
local function writtenAt()
  return get('named'):sub(1, 40) == get('server') and get('named') or get('server') .. '/' .. configEpoch
end

local isNamed = server == named or server == writtenAt()
local done = false
if not isNamed then operation = 'read' end
if operation == 'takeOver' then
  done = get('epoch') == ARGV[4] and get('seq') == ARGV[5] and server == ARGV[6]
  if done then set('holder', ARGV[7], 'ttl', ARGV[8], 'epoch', rising(tonumber(ARGV[9])), 'seq', 1); stamp() end
elseif operation ~= 'read' then
  done = get('holder') == ARGV[4] and get('epoch') == ARGV[5]
end
if done and known ~= '' and number('notesAt') < tonumber(knownAt) then set('notes', known, 'notesAt', knownAt) end
if done and operation == 'writeNote' then
  local notes = get('notes') == '' and {} or cjson.decode(get('notes'))
  local version = notes[ARGV[6]] and notes[ARGV[6]].version or 0
  done = version == tonumber(ARGV[7])
  notes[ARGV[6]] = { version = version + 1, text = ARGV[8] }
  if done then set('notes', cjson.encode(notes), 'notesAt', rising(math.max(number('notesAt'), tonumber(knownAt)) + 1)) end
elseif done and operation == 'renew' then
  set('seq', number('seq') + 1)
  stamp()
elseif done and operation == 'release' then
  set('holder', '', 'seq', number('seq') + 1)
end

local _, synced = info:gsub('state=online,offset=[1-9]', '')
return { done and 1 or 0, isNamed and 1 or 0, synced, server, writtenAt(), get('holder'),
  number('epoch'), number('seq'), number('ttl'), number('notesAt'), get('notesAt') == knownAt and '' or get('notes') }
`

export interface Notes {
  /** When they were last changed, on the server's clock; 0 if never. */
  readonly atMillis: number
  readonly byName: Readonly<Record<string, LeaseNote>>
}

export interface ScriptReply extends RedisReading {
  readonly isDone: boolean
  /** False if the script did nothing, because the witnesses must first name the server. */
  readonly isNamed: boolean
  /** The replicas that have loaded the data. The others acknowledge nothing until they have, which can take minutes. */
  readonly replicaCount: number
  readonly notes: Notes
}

const Int = Schema.Int
const Text = Schema.String
const NotesText = Schema.fromJsonString(Schema.Record(Text, Schema.Struct({ version: Int, text: Text })))
const decode = Schema.decodeUnknownEffect(
  Schema.Tuple([Int, Int, Int, Text, Text, Text, Int, Int, Int, Int, Schema.Union([Schema.Literal(""), NotesText])])
)

/** Reads the reply to a call that named `known` as the notes that it remembers. */
export const readReply = (reply: unknown, known: Notes): Effect.Effect<ScriptReply, ProtocolViolation> =>
  Effect.mapBoth(decode(reply), {
    onFailure: () => new ProtocolViolation({ detail: "the key of the lease has a value that no lease store wrote" }),
    onSuccess: ([done, named, replicaCount, server, writtenAt, holder, epoch, seq, ttlMillis, atMillis, byName]) => ({
      isDone: done === 1,
      isNamed: named === 1,
      replicaCount,
      server,
      writtenAt,
      lease: epoch === 0 ? undefined : { holder: holder === "" ? undefined : holder, epoch, seq, ttlMillis },
      notes: atMillis === known.atMillis ? known : { atMillis, byName: byName === "" ? {} : byName }
    })
  })
