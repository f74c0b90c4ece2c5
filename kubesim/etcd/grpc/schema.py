"""etcd's protobuf schema as tables. `messages.py` generates the classes from them.

A message is `Name  type field, type field=NUMBER, …`. Fields without a number are numbered from 1. `*` marks a repeated
field, and `?` a member of the message's oneof. Enum values are numbered from 0. A method is `Name  Request Response
path`, where `*` marks a stream and the path is the JSON gateway's, below /v3/.

StoredLease is leasepb.Lease, the form of a lease in the database.

Upstream: api/{etcdserverpb/rpc,mvccpb/kv,authpb/auth}.proto, server/etcdserver/api/v3{lock,election}.
"""

ENUMS = """
Event.EventType                   PUT DELETE
Permission.Type                   READ WRITE READWRITE
AlarmType                         NONE NOSPACE CORRUPT
AlarmRequest.AlarmAction          GET ACTIVATE DEACTIVATE
RangeRequest.SortOrder            NONE ASCEND DESCEND
RangeRequest.SortTarget           KEY VERSION CREATE MOD VALUE
Compare.CompareResult             EQUAL GREATER LESS NOT_EQUAL
Compare.CompareTarget             VERSION CREATE MOD VALUE LEASE
WatchCreateRequest.FilterType     NOPUT NODELETE
DowngradeRequest.DowngradeAction  VALIDATE ENABLE CANCEL
"""

MESSAGES = """
KeyValue              bytes key, int64 create_revision, int64 mod_revision, int64 version, bytes value, int64 lease
Event                 Event.EventType type, KeyValue kv, KeyValue prev_kv

UserAddOptions        bool no_password
User                  bytes name, bytes password, string* roles, UserAddOptions options
Permission            Permission.Type permType, bytes key, bytes range_end
Role                  bytes name, Permission* keyPermission

ResponseHeader        uint64 cluster_id, uint64 member_id, int64 revision, uint64 raft_term

RangeRequest          bytes key, bytes range_end, int64 limit, int64 revision, RangeRequest.SortOrder sort_order,
                      RangeRequest.SortTarget sort_target, bool serializable, bool keys_only, bool count_only,
                      int64 min_mod_revision, int64 max_mod_revision, int64 min_create_revision,
                      int64 max_create_revision
RangeResponse         ResponseHeader header, KeyValue* kvs, bool more, int64 count
PutRequest            bytes key, bytes value, int64 lease, bool prev_kv, bool ignore_value, bool ignore_lease
PutResponse           ResponseHeader header, KeyValue prev_kv
DeleteRangeRequest    bytes key, bytes range_end, bool prev_kv
DeleteRangeResponse   ResponseHeader header, int64 deleted, KeyValue* prev_kvs
RequestOp             RangeRequest? request_range, PutRequest? request_put, DeleteRangeRequest? request_delete_range,
                      TxnRequest? request_txn
ResponseOp            RangeResponse? response_range, PutResponse? response_put,
                      DeleteRangeResponse? response_delete_range, TxnResponse? response_txn
Compare               Compare.CompareResult result, Compare.CompareTarget target, bytes key, int64? version,
                      int64? create_revision, int64? mod_revision, bytes? value, int64? lease, bytes range_end=64
TxnRequest            Compare* compare, RequestOp* success, RequestOp* failure
TxnResponse           ResponseHeader header, bool succeeded, ResponseOp* responses
CompactionRequest     int64 revision, bool physical
CompactionResponse    ResponseHeader header

WatchCreateRequest    bytes key, bytes range_end, int64 start_revision, bool progress_notify,
                      WatchCreateRequest.FilterType* filters, bool prev_kv, int64 watch_id, bool fragment
WatchCancelRequest    int64 watch_id
WatchProgressRequest
WatchRequest          WatchCreateRequest? create_request, WatchCancelRequest? cancel_request,
                      WatchProgressRequest? progress_request
WatchResponse         ResponseHeader header, int64 watch_id, bool created, bool canceled, int64 compact_revision,
                      string cancel_reason, bool fragment, Event* events=11

LeaseGrantRequest         int64 TTL, int64 ID
LeaseGrantResponse        ResponseHeader header, int64 ID, int64 TTL, string error
LeaseRevokeRequest        int64 ID
LeaseRevokeResponse       ResponseHeader header
LeaseKeepAliveRequest     int64 ID
LeaseKeepAliveResponse    ResponseHeader header, int64 ID, int64 TTL
LeaseTimeToLiveRequest    int64 ID, bool keys
LeaseTimeToLiveResponse   ResponseHeader header, int64 ID, int64 TTL, int64 grantedTTL, bytes* keys
LeaseLeasesRequest
LeaseStatus               int64 ID
LeaseLeasesResponse       ResponseHeader header, LeaseStatus* leases

StoredLease               int64 ID, int64 TTL, int64 RemainingTTL

Member                    uint64 ID, string name, string* peerURLs, string* clientURLs, bool isLearner
MemberAddRequest          string* peerURLs, bool isLearner
MemberAddResponse         ResponseHeader header, Member member, Member* members
MemberRemoveRequest       uint64 ID
MemberRemoveResponse      ResponseHeader header, Member* members
MemberUpdateRequest       uint64 ID, string* peerURLs
MemberUpdateResponse      ResponseHeader header, Member* members
MemberListRequest         bool linearizable
MemberListResponse        ResponseHeader header, Member* members
MemberPromoteRequest      uint64 ID
MemberPromoteResponse     ResponseHeader header, Member* members

AlarmMember               uint64 memberID, AlarmType alarm
AlarmRequest              AlarmRequest.AlarmAction action, uint64 memberID, AlarmType alarm
AlarmResponse             ResponseHeader header, AlarmMember* alarms
StatusRequest
StatusResponse            ResponseHeader header, string version, int64 dbSize, uint64 leader, uint64 raftIndex,
                          uint64 raftTerm, uint64 raftAppliedIndex, string* errors, int64 dbSizeInUse, bool isLearner
DefragmentRequest
DefragmentResponse        ResponseHeader header
HashRequest
HashResponse              ResponseHeader header, uint32 hash
HashKVRequest             int64 revision
HashKVResponse            ResponseHeader header, uint32 hash, int64 compact_revision
SnapshotRequest
SnapshotResponse          ResponseHeader header, uint64 remaining_bytes, bytes blob
MoveLeaderRequest         uint64 targetID
MoveLeaderResponse        ResponseHeader header
DowngradeRequest          DowngradeRequest.DowngradeAction action, string version
DowngradeResponse         ResponseHeader header, string version

AuthEnableRequest
AuthEnableResponse                ResponseHeader header
AuthDisableRequest
AuthDisableResponse               ResponseHeader header
AuthStatusRequest
AuthStatusResponse                ResponseHeader header, bool enabled, uint64 authRevision
AuthenticateRequest               string name, string password
AuthenticateResponse              ResponseHeader header, string token
AuthUserAddRequest                string name, string password, UserAddOptions options, string hashedPassword
AuthUserAddResponse               ResponseHeader header
AuthUserGetRequest                string name
AuthUserGetResponse               ResponseHeader header, string* roles
AuthUserListRequest
AuthUserListResponse              ResponseHeader header, string* users
AuthUserDeleteRequest             string name
AuthUserDeleteResponse            ResponseHeader header
AuthUserChangePasswordRequest     string name, string password, string hashedPassword
AuthUserChangePasswordResponse    ResponseHeader header
AuthUserGrantRoleRequest          string user, string role
AuthUserGrantRoleResponse         ResponseHeader header
AuthUserRevokeRoleRequest         string name, string role
AuthUserRevokeRoleResponse        ResponseHeader header
AuthRoleAddRequest                string name
AuthRoleAddResponse               ResponseHeader header
AuthRoleGetRequest                string role
AuthRoleGetResponse               ResponseHeader header, Permission* perm
AuthRoleListRequest
AuthRoleListResponse              ResponseHeader header, string* roles
AuthRoleDeleteRequest             string role
AuthRoleDeleteResponse            ResponseHeader header
AuthRoleGrantPermissionRequest    string name, Permission perm
AuthRoleGrantPermissionResponse   ResponseHeader header
AuthRoleRevokePermissionRequest   string role, bytes key, bytes range_end
AuthRoleRevokePermissionResponse  ResponseHeader header

LockRequest       bytes name, int64 lease
LockResponse      ResponseHeader header, bytes key
UnlockRequest     bytes key
UnlockResponse    ResponseHeader header

LeaderKey         bytes name, bytes key, int64 rev, int64 lease
CampaignRequest   bytes name, int64 lease, bytes value
CampaignResponse  ResponseHeader header, LeaderKey leader
LeaderRequest     bytes name
LeaderResponse    ResponseHeader header, KeyValue kv
ProclaimRequest   LeaderKey leader, bytes value
ProclaimResponse  ResponseHeader header
ResignRequest     LeaderKey leader
ResignResponse    ResponseHeader header
"""

SERVICES = """
service etcdserverpb.KV
Range                 RangeRequest                     RangeResponse                     kv/range
Put                   PutRequest                       PutResponse                       kv/put
DeleteRange           DeleteRangeRequest               DeleteRangeResponse               kv/deleterange
Txn                   TxnRequest                       TxnResponse                       kv/txn
Compact               CompactionRequest                CompactionResponse                kv/compaction
service etcdserverpb.Watch
Watch                 WatchRequest*                    WatchResponse*                    watch
service etcdserverpb.Lease
LeaseGrant            LeaseGrantRequest                LeaseGrantResponse                lease/grant
LeaseRevoke           LeaseRevokeRequest               LeaseRevokeResponse               lease/revoke
LeaseKeepAlive        LeaseKeepAliveRequest*           LeaseKeepAliveResponse*           lease/keepalive
LeaseTimeToLive       LeaseTimeToLiveRequest           LeaseTimeToLiveResponse           lease/timetolive
LeaseLeases           LeaseLeasesRequest               LeaseLeasesResponse               lease/leases
service etcdserverpb.Cluster
MemberAdd             MemberAddRequest                 MemberAddResponse                 cluster/member/add
MemberRemove          MemberRemoveRequest              MemberRemoveResponse              cluster/member/remove
MemberUpdate          MemberUpdateRequest              MemberUpdateResponse              cluster/member/update
MemberList            MemberListRequest                MemberListResponse                cluster/member/list
MemberPromote         MemberPromoteRequest             MemberPromoteResponse             cluster/member/promote
service etcdserverpb.Maintenance
Alarm                 AlarmRequest                     AlarmResponse                     maintenance/alarm
Status                StatusRequest                    StatusResponse                    maintenance/status
Defragment            DefragmentRequest                DefragmentResponse                maintenance/defragment
Hash                  HashRequest                      HashResponse                      -
HashKV                HashKVRequest                    HashKVResponse                    maintenance/hash
Snapshot              SnapshotRequest                  SnapshotResponse*                 maintenance/snapshot
MoveLeader            MoveLeaderRequest                MoveLeaderResponse                maintenance/transfer-leadership
Downgrade             DowngradeRequest                 DowngradeResponse                 maintenance/downgrade
service etcdserverpb.Auth
AuthEnable            AuthEnableRequest                AuthEnableResponse                auth/enable
AuthDisable           AuthDisableRequest               AuthDisableResponse               auth/disable
AuthStatus            AuthStatusRequest                AuthStatusResponse                auth/status
Authenticate          AuthenticateRequest              AuthenticateResponse              auth/authenticate
UserAdd               AuthUserAddRequest               AuthUserAddResponse               auth/user/add
UserGet               AuthUserGetRequest               AuthUserGetResponse               auth/user/get
UserList              AuthUserListRequest              AuthUserListResponse              auth/user/list
UserDelete            AuthUserDeleteRequest            AuthUserDeleteResponse            auth/user/delete
UserChangePassword    AuthUserChangePasswordRequest    AuthUserChangePasswordResponse    auth/user/changepw
UserGrantRole         AuthUserGrantRoleRequest         AuthUserGrantRoleResponse         auth/user/grant
UserRevokeRole        AuthUserRevokeRoleRequest        AuthUserRevokeRoleResponse        auth/user/revoke
RoleAdd               AuthRoleAddRequest               AuthRoleAddResponse               auth/role/add
RoleGet               AuthRoleGetRequest               AuthRoleGetResponse               auth/role/get
RoleList              AuthRoleListRequest              AuthRoleListResponse              auth/role/list
RoleDelete            AuthRoleDeleteRequest            AuthRoleDeleteResponse            auth/role/delete
RoleGrantPermission   AuthRoleGrantPermissionRequest   AuthRoleGrantPermissionResponse   auth/role/grant
RoleRevokePermission  AuthRoleRevokePermissionRequest  AuthRoleRevokePermissionResponse  auth/role/revoke
service v3lockpb.Lock
Lock                  LockRequest                      LockResponse                      lock/lock
Unlock                UnlockRequest                    UnlockResponse                    lock/unlock
service v3electionpb.Election
Campaign              CampaignRequest                  CampaignResponse                  election/campaign
Proclaim              ProclaimRequest                  ProclaimResponse                  election/proclaim
Leader                LeaderRequest                    LeaderResponse                    election/leader
Observe               LeaderRequest                    LeaderResponse*                   election/observe
Resign                ResignRequest                    ResignResponse                    election/resign
"""
