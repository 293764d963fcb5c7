// The responses of the routes below /api/, and the part of Chart.js that the pages use.

type Params = Record<string, string | number | undefined>;
type Child = Node | string | false | undefined | Child[];
type Tone = 'ok' | 'info' | 'warning' | 'critical' | 'plain';

interface Member {
  id: string; name: string; role: string; local: boolean; connected: boolean;
  client_urls: string[]; peer_urls: string[];
}
interface Status {
  name: string; backend: string; version: string; cluster_id: string; cluster_version: string;
  uptime_seconds: number; problems: string[]; encryption_warning: string; backup_error: string;
  revision: number; compacted: number; term: number; committed_index: number; applied_index: number;
  pending_proposals: number; leader_changes: number; keys: number; watches: number;
  size_bytes: number; quota_bytes: number; memory_bytes: number; memory_limit_bytes: number;
  members: Member[];
}

type SeriesName = 'writes' | 'reads' | 'fsync' | 'commit' | 'apply';
interface Point {
  time_ms: number; count: number; rate: number; p50: number | null; p90: number | null; p99: number | null;
}
type Latency = {from_ms: number; to_ms: number} & Record<SeriesName, {total: Point; points: Point[]}>;

interface Usage { keys: number; bytes: number; history_versions: number; history_bytes: number; writes: number }
interface Group extends Usage { name: string; remainder: boolean; prefix?: string; namespaces?: Group[] }
interface KeySpace extends Usage { key: string; key_size: number; resource: string; namespace: string }
interface Quota {
  prefix: string; bytes: number; keys: number; max_bytes?: number; max_keys?: number; max_writes_per_second?: number;
  max_bytes_per_second?: number;
  rejected_bytes: number; rejected_keys: number; rejected_rate: number;
}
interface Space {
  revision: number; compacted: number; total: Usage; resources: Group[];
  largest_keys: KeySpace[]; most_written_keys: KeySpace[]; quotas?: Quota[];
}

interface Version {
  revision: number; deleted: boolean; version: number; create_revision: number; lease: string; bytes: number;
}
type DiffRow = {kind: 'same' | 'added' | 'removed'; text: string} | {kind: 'skipped'; count: number} | {kind: 'fold' | 'cut'};
interface Changes { equal: boolean; rows: DiffRow[]; managed_fields: {heading: string; changed: number; rows: DiffRow[]} }
interface Value extends Version {
  hidden?: string; format?: string; truncated?: boolean;
  text?: string; managed_fields?: {first: number; count: number};
  compared?: number; changes?: Changes;
}
interface Versions { key: string; versions: Version[]; next: number; compacted: number }
interface KeyEntry { key: string; keys?: number; current?: Version; deleted_revision?: number }
interface KeyPage { prefix: string; keys?: number; next: string; entries: KeyEntry[] }
interface HistoryRow {
  time: string | null; revision: number; change: 'created' | 'changed' | 'deleted'; key: string; object: string;
  manager?: string; continued?: boolean; brought_back?: boolean; cascade_size?: number; cascade?: string[]; undo?: string;
}
interface Watch {
  stream: number; client: string; key: string; end: string; prefix: boolean;
  state: 'synced' | 'behind' | 'compacted'; revisions_behind: number; queued_bytes: number;
}
interface Lease { id: string; granted_seconds?: number; remaining_seconds?: number }
interface Backups {
  enabled: boolean; url: string; timeline: string; writer: string; error: string; full_count: number;
  full: {path: string; revision: number; time_ms: number; bytes: number}[];
  archived_revision: number; archived_time_ms: number; archive_interval_seconds: number;
  archive_lag_seconds: number; overdue_seconds: number;
}
interface Finding { check: string; severity: Exclude<Tone, 'plain'>; summary: string; advice: string }

interface Routes {
  session: {granted: true; user: string; member: string} | {granted: false; can_log_in: boolean; reason: string};
  status: Status;
  latency: Latency;
  space: Space;
  keys: KeyPage;
  'keys/deleted': KeyPage;
  versions: Versions;
  value: Value;
  history: {
    source: string; first_revision: number; last_revision: number; first_time: string | null;
    count: number; changes: HistoryRow[]; notes: string[];
  };
  watches: {streams: number; watches: number; listed: Watch[]};
  leases: {count: number; next: string; error: string; leases: Lease[]};
  lease: Required<Lease> & {key_count: number; keys: string[]};
  backups: Backups;
  encryption: {
    configured: boolean; pending: boolean; warning: string;
    rules: {prefix: string; seed: string; complete: boolean}[];
    seeds: {id: string; key: string; created_ms: number; writes: boolean}[];
  };
  'encryption/counts': {
    revision: number; plain_values: number; plain_bytes: number; exposed_values: number;
    seeds: {id: string; key: string; values: number; bytes: number}[];
  };
  doctor: {member: string; time_ms: number; findings: Finding[]};
}

declare class Chart {
  constructor(canvas: HTMLCanvasElement, configuration: object);
  data: {datasets: {data: {x: number; y: number | null}[]}[]};
  options: {scales: {x: {min?: number; max?: number}}};
  update(): void;
  destroy(): void;
}
