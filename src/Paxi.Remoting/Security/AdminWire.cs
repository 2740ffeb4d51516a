using System.Text;
using System.Text.Json;
using Paxi.Actors.Store;

namespace Paxi.Actors.Security;

/// <summary>A request of the <c>paxi</c> command to an embedded replica. The numbers go on the wire.</summary>
internal enum AdminOperation : byte
{
    ReadStatus = 1,
    ReadEpoch = 2,
    ListKeys = 3,
    ReadRangeSnapshot = 4,
    ChangeMembers = 5,
    FinishUpgrade = 6,
    ChangeQuota = 7,
    TransferLeadership = 8,
    RaiseFloors = 9,

    /// <summary>Servers with a REST port offer this operation too.</summary>
    Backup = 10,
    ChangePlacement = 11,
    ReadOwner = 12,
    ReadLoss = 13,
    RemoveLostZone = 14,

    /// <summary>Servers with a REST port offer this operation too.</summary>
    Bootstrap = 15,

    /// <summary>Servers with a REST port offer this operation too.</summary>
    UploadPart = 16,
}

/// <summary>How an <see cref="AdminOperation"/> ended. The numbers are part of the format.</summary>
internal enum AdminOutcome : byte
{
    /// <summary>The replica has answered.</summary>
    Done = 0,

    /// <summary>The request may have taken effect, or may do so later. All later values mean that it has not.</summary>
    Unknown = 1,

    /// <summary>The request is invalid, or not possible now.</summary>
    Refused = 2,

    /// <summary><c>epochs.changes</c> does not allow it from the caller's machine.</summary>
    Forbidden = 3,

    /// <summary>The caller lacks a permission.</summary>
    Denied = 4,

    /// <summary>The replica does not offer the operation.</summary>
    Unsupported = 5,

    /// <summary>The request was not sent, because the connection failed.</summary>
    Unreachable = 6,

    /// <summary>The request was not sent, because the replica did not identify itself in time.</summary>
    Silent = 7,
}

/// <summary>
/// The administration of a replica that has no REST port. Both messages are byte arrays, which every actor system can
/// serialize. The transport checks the permission by the first byte, or by <see cref="ScanOf"/> for a user who is
/// limited to some keys.
/// <code>
/// request := operation u8, arguments as JSON
/// reply   := outcome u8, the result as JSON or the reason in UTF-8
/// </code>
/// </summary>
internal static class AdminWire
{
    public const int MaxRequestBytes = 64 << 10;

    /// <summary>The longest part of a restore, in Base64.</summary>
    private const int MaxUploadBytes = 3 << 20;

    /// <summary>The reply to an operation of a later release.</summary>
    public static byte[] Unsupported =>
        Failure(AdminOutcome.Unsupported, "its release does not support this request; upgrade it");

    public static int MaxBytesOf(AdminOperation operation) =>
        operation == AdminOperation.UploadPart ? MaxUploadBytes : MaxRequestBytes;

    /// <summary>The permission of the equivalent REST route. None means that any permission is enough.</summary>
    /// <returns>Null for an unknown operation.</returns>
    public static Permissions? PermissionsFor(AdminOperation operation) => operation switch
    {
        AdminOperation.ReadEpoch or AdminOperation.ReadLoss => Permissions.None,
        AdminOperation.ReadOwner => Permissions.Read,
        AdminOperation.ReadStatus => Permissions.Monitor,
        AdminOperation.ListKeys or AdminOperation.ReadRangeSnapshot or AdminOperation.Backup => Permissions.Read,
        AdminOperation.RaiseFloors => Permissions.Members,
        AdminOperation.UploadPart => Permissions.Members | Permissions.Write,
        _ => IsRestricted(operation) ? Permissions.Members : null,
    };

    /// <summary>The keys of a valid request for a range or an owner; otherwise null.</summary>
    public static Scan? ScanOf(ReadOnlyMemory<byte> request)
    {
        if (request.Length is 0 or > MaxRequestBytes
            || (AdminOperation)request.Span[0] is not (AdminOperation.ReadRangeSnapshot or AdminOperation.ReadOwner))
        {
            return null;
        }

        try
        {
            using var json = JsonDocument.Parse(request[1..]);
            if ((AdminOperation)request.Span[0] == AdminOperation.ReadOwner)
            {
                var key = Bound(json.RootElement, "Key");
                byte[] next = [.. key, 0];
                return new Scan(new KeyRange(key, next));
            }

            return new Scan(new KeyRange(Bound(json.RootElement, "Start"), Bound(json.RootElement, "End")));
        }
        catch (Exception fault) when (fault is JsonException or FormatException or InvalidOperationException)
        {
            return null;
        }

        // A repeated property is invalid, because the replica could use another one than was checked.
        static byte[] Bound(JsonElement arguments, string name) =>
            arguments.EnumerateObject().Single(property => property.NameEquals(name)).Value.GetBytesFromBase64();
    }

    /// <summary>Whether <c>epochs.changes</c> applies to it.</summary>
    public static bool IsRestricted(AdminOperation operation) => operation is AdminOperation.ChangeMembers
        or AdminOperation.FinishUpgrade or AdminOperation.ChangeQuota or AdminOperation.TransferLeadership
        or AdminOperation.ChangePlacement or AdminOperation.RemoveLostZone or AdminOperation.Bootstrap
        or AdminOperation.UploadPart;

    public static byte[] Failure(AdminOutcome outcome, string reason) =>
        [(byte)outcome, .. Encoding.UTF8.GetBytes(reason)];
}
