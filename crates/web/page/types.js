// The JSON of /api/v1, as far as the page uses it. Only the type check reads this file.

/**
 * @typedef {'viewer' | 'editor' | 'admin'} Role
 * @typedef {{ identity: string, name: string, role: Role, credential: string, node: string, version: string,
 *   account?: string | null }} Me
 * @typedef {{ line: number, record?: number, reason: string, message: string }} FileLine
 * @typedef {{ created: number, updated: number, deleted: number }} Counts
 * @typedef {Partial<Counts> & { revision?: number, changed?: boolean, records?: Counts, foreseen?: string[],
 *   warnings?: unknown[], failover_warnings?: string[], resolver_warnings?: { message: string }[] }} Commit
 *
 * @typedef {{ id: string, tags: string[], comment: string | null, version: string, updated_at: string,
 *   ttl?: number | null, expires_at?: string | null, unicode?: Record<string, string>, notation?: string }} Row
 * @typedef {Row & { hostname: string, ip_address: string, aliases: string[], disabled: boolean,
 *   mac?: string, type?: string, data?: string, policy_site?: string | null, policy_priority?: number | null,
 *   policy_check?: string | null, policy_interval_ms?: number | null, policy_timeout_ms?: number | null,
 *   policy_mode?: string | null, policy_drained?: boolean | null, policy_lists?: string }} Host
 * @typedef {Row & { name: string, type: string, data: string, disabled: boolean }} DnsRecord
 * @typedef {{ name: string, ip_address: string, node: string, source: string, ends_at: string | null, used: boolean,
 *   note: string | null, mac?: string }} Lease
 * @typedef {{ change: 'added' | 'changed' | 'deleted', before: Host | null, after: Host | null }} Difference
 *
 * @typedef {{ observer: string, opinion: string, reason: string | null, status?: number, failing_ms?: number,
 *   down_after_ms?: number }} Observation
 * @typedef {{ id: string, address: string, standing: string, priority: number | null, mode: string | null,
 *   check: string | null, interval_ms: number | null, timeout_ms: number | null, verdict: string | null,
 *   status?: string, send?: string, contains?: string, host?: string, down_after_ms?: number,
 *   since: string | null, falls: number, wait_seconds?: number, observations: Observation[] }} Candidate
 * @typedef {{ name: string, site: string | null, version?: string, addresses: string[], why: string, explanation: string,
 *   lost_family?: string, decided_by?: string, last_known?: boolean, is_failing?: boolean, rival_primaries?: string[], autonomous?: boolean, needs_no_quorum?: boolean,
 *   since: string | null, candidates: Candidate[] }} FailoverName
 * @typedef {{ name: string, site: string | null, address: string, loses_check: boolean, loses_autonomy: boolean }} WeakenedList
 * @typedef {{ names: FailoverName[], observers: { name: string, site: string | null, problem: string | null }[] }} Failover
 * @typedef {{ address: string, check: string, site: string | null, verdict: string, observations: Observation[] }} Verdict
 * @typedef {{ name: string, site: string | null, before: string[], after: string[] }} Move
 * @typedef {{ revision: number, previous: number, changed_at: string, changed_by: string, changed_from: string | null, action: string,
 *   hosts: number, differences: Difference[], verdicts?: Verdict[], moves?: Move[], rejoined?: string,
 *   undoable: boolean, records?: number, object?: string, machine?: string, drained?: string[], resumed?: string[] }} Change
 * @typedef {{ snapshot_id: string, name: string | null, trigger: string, created_at: string, created_by: string,
 *   revision: number, entry_count: number }} Snapshot
 * @typedef {{ session_id: string, owner: string, began_at: string, staged: number }} EditSession
 * @typedef {{ name: string, cause: string | null, problem: string | null,
 *   answers: { type: string, cluster: string, resolver: string | null, differs: boolean }[] }} Comparison
 * @typedef {{ nodes: { node: string, site: string | null, addresses: string[], why: string, explanation: string,
 *   dns: string | null, problem: string | null, comparison: Comparison | null, not_compared: string | null }[],
 *   routers?: { router: string, comparison: Comparison | null, not_compared: string | null }[] }} Explanation
 *
 * @typedef {{ name: string, event: string, result: string, detail: string, runs: number, failures: number }} Hook
 * @typedef {{ client: string, instance: string, connected: boolean, current: boolean, consecutive_failures: number,
 *   reload_failed: boolean, heard_at: string | null }} Sink
 * @typedef {{ id: number, name: string, address: string, site?: string, role: string, reachable: boolean, problem: string | null,
 *   applied: number, revision: number, version: string, hosts: number, certificate_expires_at: string | null,
 *   published: { path: string, revision: number, error: string | null } | null,
 *   memory: { limit_bytes: number | null, needed_bytes: number, suspended: boolean } | null,
 *   hooks: Hook[], sinks: { listed: Sink[] }, vote_folder?: string,
 *   resolver?: { state: string, summary: string, problem: string | null, answered_revision: number, path?: string, differences?: Comparison[],
 *   settings_problem?: string },
 *   leases?: { own: number, sources: string[], problem: string | null, warnings: string[] },
 *   vips?: { address: string, interface: string, state: string, cause: string | null, unanswered?: boolean, proven?: boolean }[],
 *   alone?: { since: string | null }, web_url?: string, web_problem?: string, behind?: number, round_trip_ms?: number, flush_ms?: number,
 *   has_vote: boolean, spare_without: number | null, silent_since?: string, other_of_pair?: number, may_lack_changes?: boolean }} Member
 * @typedef {{ state: string, held_by: string | null, seen_at: string | null, problem: string | null,
 *   changes_on_one_node: number }} ThirdVote
 * @typedef {{ kind: string, command: string | null, node: string | null, text: string | null }} Remedy
 * @typedef {{ name: string, address: string, kind: string, site: string | null, domains: string[], node: string | null, state: string,
 *   detail: string | null, seconds: number, answered_revision: number, differences?: Comparison[],
 *   summary: string, is_checking?: boolean, is_right_in_domains?: boolean, copy?: { leases: number, devices?: number, warning: string | null } }} Router
 * @typedef {{ steps: { text: string, lines: string | null }[], warnings?: string[] }} RouterSteps
 * @typedef {{ code?: string, text: string, degrades: boolean, alarm?: string, fact?: string, remedy?: Remedy, follows?: number, members?: Problem[] }} Problem
 * @typedef {'works' | 'impaired' | 'fails' | 'unknown'} DnsState
 * @typedef {{ name: string, holds: boolean, state: DnsState, reason: string | null }} DnsMachine
 * @typedef {{ address: string, kind: 'virtual' | 'machine' | 'router', state: DnsState, machine: string | null, standbys: string[],
 *   ipv6: string | null, site: string | null, machines?: DnsMachine[] }} DnsAddress
 * @typedef {{ node: string, absent: string, changes: number }} LoneNode
 * @typedef {{ name: string, from: string[], to: string[], stays: boolean }} ExpectedMove
 * @typedef {{ verdict: string, alone?: LoneNode, moves_if_alone?: ExpectedMove[], explanation: string, nodes: Member[], routers?: Router[], access_points?: Router[], third_vote?: ThirdVote, spare_voters?: number,
 *   votes?: { present: number, all: number, needed: number },
 *   dns: { state: DnsState, line: string, summary: string, problem?: number, is_checking?: boolean, addresses: DnsAddress[] }, problems?: Problem[],
 *   machines?: { node: number, checks_resolver: boolean, addresses: object[] }[],
 *   alarms?: { id: string, kind: string, text: string, since: string | null }[], leader_since?: string,
 *   destinations?: { name: string, origin: string, after_seconds: number, heartbeat: boolean, summary: boolean, error: string | null }[],
 *   backup?: { last: { at: string | null, node: string | null, by: string } | null, unsaved_changes: number, problem: string | null,
 *   schedule: { node: string | null, by: string, directory: string } | null } }} Status
 * @typedef {'continues' | 'partly' | 'ends' | 'unknown'} Outcome
 * @typedef {{ danger: string | null, has_ended: boolean, caveat?: string | null, has_sudo?: boolean, todo: { level: string, text: string, command: string | null, on: string[], is_next_step?: boolean }[],
 *   failures: { part: 'node' | 'site' | 'vote_file' | 'router', name: string, is_down: boolean, changes: Outcome, changes_after_confirmation?: boolean, failover: Outcome | null,
 *   backups: Outcome | null, dhcp?: Outcome | null, dns: { address: string | null, site: string | null, outcome: Outcome }[] }[] }} Doctor
 * @typedef {{ destination: string, node: string, error: string | null }} Delivery
 *
 * @typedef {{ id: string, name: string | null, role: string, replaces: string | null, created_by: string, ends_at: string | null }} Invitation
 * @typedef {{ identity: string, name: string, role: string, valid_until: string | null, state: string }} Certificate
 * @typedef {{ name: string, role: Role, version: string, created_at: string, created_by: string, has_password?: boolean,
 *   domain?: string | null, expires_at?: string | null, expired?: boolean }} Login
 * @typedef {{ revision: number, format: string, processed: number, created: number, updated: number, deleted: number,
 *   skipped: number, records: Counts & { processed: number, skipped: number }, changes?: Difference[], invalid: FileLine[], invalid_total: number, omitted: FileLine[],
 *   omitted_total: number, left_out: FileLine[], left_out_total: number, warnings: FileLine[],
 *   warnings_total: number, reservations: number,
 *   sheet?: { columns: { field: string, number: number, title: string }[], short_names: number } }} Imported
 */

export {};
