using Grpc.Core;
using Paxi.Actors.Clients;
using Paxi.Actors.Store;

namespace Paxi.Node.Etcd;

// A caller that requires a leader gets Unavailable with "no leader" if the replica knows none, and its stream ends
// after 3 s in that state. If the node stops during a stream, a wait or a Range, the call gets Unavailable with "server
// stopped".

/// <summary>The errors that etcd clients recognize. They compare the whole text, so nothing may be added.</summary>
internal static class Errors
{
    private const string TimedOut = "etcdserver: request timed out";

    public static RpcException EmptyKey => Invalid("etcdserver: key is not provided");

    public static RpcException ValueProvided => Invalid("etcdserver: value is provided");

    public static RpcException LeaseProvided => Invalid("etcdserver: lease is provided");

    public static RpcException KeyNotFound => Invalid("etcdserver: key not found");

    public static RpcException DuplicateKey => Invalid("etcdserver: duplicate key given in txn request");

    public static RpcException TooManyOperations => Invalid("etcdserver: too many operations in txn request");

    public static RpcException RequestTooLarge => Invalid("etcdserver: request is too large");

    public static RpcException AuthenticationFailed => Invalid("etcdserver: authentication failed, invalid user ID or password");

    public static RpcException NoUser => Invalid("etcdserver: user name is empty");

    public static RpcException InvalidToken => Of(StatusCode.Unauthenticated, "etcdserver: invalid auth token");

    public static RpcException PermissionDenied => Of(StatusCode.PermissionDenied, "etcdserver: permission denied");

    public static RpcException NoAuthentication => Of(StatusCode.FailedPrecondition, "etcdserver: authentication is not enabled");

    public static RpcException UserNotFound => Of(StatusCode.FailedPrecondition, "etcdserver: user name not found");

    public static RpcException RoleNotFound => Of(StatusCode.FailedPrecondition, "etcdserver: role name not found");

    public static RpcException Compacted => Of(StatusCode.OutOfRange, "etcdserver: mvcc: required revision has been compacted");

    public static RpcException LeaseTooLong => Of(StatusCode.OutOfRange, "etcdserver: too large lease TTL");

    public static RpcException NoLeader => Of(StatusCode.Unavailable, "etcdserver: no leader");

    public static RpcException NotLeader => Of(StatusCode.FailedPrecondition, "etcdserver: not leader");

    public static RpcException BadTransferee => Of(StatusCode.FailedPrecondition, "etcdserver: bad leader transferee");

    public static RpcException TransferTimedOut => Of(StatusCode.Unknown, $"{TimedOut}, leader transfer took too long");

    public static RpcException Stopped => Of(StatusCode.Unavailable, "etcdserver: server stopped");

    public static RpcException Undecided => Of(StatusCode.Unknown, TimedOut);

    public static RpcException TooManyRequests => Of(StatusCode.ResourceExhausted, "etcdserver: too many requests");

    public static RpcException Invalid(string text) => Of(StatusCode.InvalidArgument, text);

    public static RpcException Unimplemented(string text) => Of(StatusCode.Unimplemented, $"paxi: {text}");

    public static RpcException Of(StatusCode code, string text) => new(new Status(code, text));

    /// <summary>Returns the error for a command that did not succeed.</summary>
    /// <param name="isRepeatable">Whether the command is safe to execute twice.</param>
    public static RpcException Of(Reply reply, bool isRepeatable) => reply switch
    {
        // dotnet-etcd retries Unavailable, and clientv3 retries DeadlineExceeded and Cancelled before its own deadline.
        // Neither retries Unknown, and clientv3 maps this text to ErrTimeout, which means an unknown outcome.
        { Outcome: not Outcome.Failed } => Of(isRepeatable ? StatusCode.Unavailable : StatusCode.Unknown, TimedOut),
        { Store: StoreRefusal refusal } => Of(refusal.Fault, reply.Error),
        _ => OfFailure(reply.FailureKind, reply.Error),
    };

    private static RpcException Of(StoreFault fault, string? line) => fault switch
    {
        StoreFault.NoOrder => Unimplemented($"{line}"),
        StoreFault.NotBegun => Of(StatusCode.Unavailable, $"paxi: {line}"),
        StoreFault.Compacted => Compacted,
        StoreFault.FutureRevision => Of(StatusCode.OutOfRange, "etcdserver: mvcc: required revision is a future revision"),
        StoreFault.NoSuchLease => Of(StatusCode.NotFound, "etcdserver: requested lease not found"),
        StoreFault.LeaseExists => Of(StatusCode.FailedPrecondition, "etcdserver: lease already exists"),
        StoreFault.Denied => PermissionDenied,
        StoreFault.NoSuchKey => KeyNotFound,
        StoreFault.DuplicateKey => DuplicateKey,
        StoreFault.Full => Of(StatusCode.ResourceExhausted, "etcdserver: mvcc: database space exceeded"),
        _ => Invalid($"paxi: {line}"),
    };

    /// <summary>Maps a failure that certainly had no effect. The code is Unavailable if a retry may help.</summary>
    private static RpcException OfFailure(FailureKind kind, string? line) => kind switch
    {
        FailureKind.Overloaded => TooManyRequests,
        FailureKind.StoreFull => Of(StoreFault.Full, line),
        FailureKind.PermissionDenied => PermissionDenied,
        FailureKind.FailedPrecondition or FailureKind.Unsupported => Of(StatusCode.FailedPrecondition, $"paxi: {line}"),
        FailureKind.Invalid => Invalid($"paxi: {line}"),
        _ => Of(StatusCode.Unavailable, $"paxi: {line}"),
    };
}
