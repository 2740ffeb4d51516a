using static Paxi.Actors.Store.FeatureLevel;
using static Paxi.Actors.Store.StoreAccess;
using static Paxi.Actors.Store.StoreSender;

namespace Paxi.Actors.Store;

/// <summary>
/// The first byte of an encoded <see cref="StoreCommand"/>. Lower values are a <see cref="KeyValueOperation"/>.
/// </summary>
internal enum StoreCode : byte
{
    /// <summary>The bytes are a plain command (get, set and so on), or invalid.</summary>
    None = 0,
    Begin = 7,
    MarkedBegin = 8,
    Conditional = 9,
    MarkedConditional = 10,
    Put = 11,
    DeleteRange = 12,
    Scan = 13,
    Compact = 14,
    ReadChanges = 15,
    GrantLease = 16,
    RenewLeases = 17,
    RevokeLease = 18,
    GetLease = 19,
    ListLeases = 20,
    Status = 21,
    Tick = 22,

    // From here on, StoreBodies.Signature follows the code.
    GetRetention = 23,
    SetRetention = 24,
    TrimVersions = 25,
    BumpRevision = 26,

    /// <summary>A gateway's wrapper around another command; see <see cref="StoreBodies.Keyed"/>.</summary>
    Keyed = 27,
    ExpireKey = 28,

    /// <summary>Not a command. It introduces the revision floor in a <see cref="Keyed"/> wrapper.</summary>
    RevisionFloor = 29,
    RestoreEntries = 30,

    /// <summary>
    /// A client's wrapper around a plain command, a put or a conditional, to which <see cref="EntryLimits.Large"/>
    /// applies. Without it, the same bytes are rejected, so a stored log replays unchanged.
    /// </summary>
    Large = 31,

    /// <summary>Not a command. It introduces the floors for new keys in a <see cref="Keyed"/> wrapper.</summary>
    CreationFloors = 32,

    /// <summary>
    /// Like <see cref="Large"/>, for <see cref="EntryLimits.Extended"/>. It may also contain a delete or a restore.
    /// </summary>
    Extended = 33,

    /// <summary>Not a command. It introduces the limit on versions in a <see cref="Keyed"/> wrapper.</summary>
    VersionLimit = 34,
    Add = 35,

    /// <summary>Not a command. It announces an <see cref="Add"/> in a <see cref="StoreRequest"/>.</summary>
    Additions = 36,

    /// <summary>
    /// Not a command. In a <see cref="Keyed"/> wrapper, it says that a put which keeps its key's lease also keeps the
    /// deadline, and that a <see cref="FirstPutGuard"/> sees deleted keys. A stored log without it replays unchanged.
    /// </summary>
    StrictLeases = 38,

    /// <summary>A gateway answers it, so it is in no log.</summary>
    ScanKeys = 40,

    /// <summary>A gateway passes it to the role that sweeps, so it is in no log.</summary>
    EraseKeys = 41,
}

/// <summary>
/// Describes each <see cref="StoreCode"/> for the client, the gateway and the store. CONTRIBUTING.md lists the steps
/// for a new command.
/// </summary>
internal static class StoreCommandTable
{
    private static readonly StoreCommandInfo s_noCommand = new(Plain, Writes, StoreGrowth.None, Nobody, "invoke");
    private static readonly StoreCommandInfo[] s_byCode = IndexByCode();

    /// <summary>The entry of any byte. Its sender is <see cref="Nobody"/> if no command has that code.</summary>
    public static StoreCommandInfo Of(StoreCode code) => s_byCode[(byte)code];

    public static StoreCommandInfo Of(StoreCommand command) => Of(command.Code);

    // The switch has no default, so a code without an entry fails to compile (CS8509). It gets only named codes.
#pragma warning disable CS8524
    private static StoreCommandInfo Describe(StoreCode code) => code switch
    {
        StoreCode.Begin => new(Revisions, Writes, StoreGrowth.None, Client, "begin"),
        StoreCode.MarkedBegin => new(Revisions, Writes, StoreGrowth.None, Gateway, "begin"),
        StoreCode.Conditional => new(Revisions, StoreAccess.Varies, StoreGrowth.Varies, Client, "txn"),
        StoreCode.MarkedConditional => new(Revisions, StoreAccess.Varies, StoreGrowth.None, Gateway, "txn"),
        StoreCode.Put => new(Revisions, Writes, StoreGrowth.Data, Client, "put"),
        StoreCode.Add => new(Revisions, Writes, StoreGrowth.Data, Client, "add"),
        StoreCode.DeleteRange => new(Revisions, Writes, StoreGrowth.None, Client, "delete_range"),
        StoreCode.Scan => new(Revisions, Reads, StoreGrowth.None, Client, "scan"),
        StoreCode.Compact => new(Revisions, Writes, StoreGrowth.None, Client, "compact"),
        StoreCode.ReadChanges => new(Revisions, Reads, StoreGrowth.None, Client, "changes"),
        StoreCode.GrantLease => new(Revisions, Writes, StoreGrowth.Varies, Client, "lease_grant"),
        StoreCode.RenewLeases => new(Revisions, Writes, StoreGrowth.None, Client, "lease_renew"),
        StoreCode.RevokeLease => new(Revisions, Writes, StoreGrowth.None, Client, "lease_revoke"),
        StoreCode.GetLease => new(Revisions, Reads, StoreGrowth.None, Client, "lease_get"),
        StoreCode.ListLeases => new(Revisions, Reads, StoreGrowth.None, Client, "lease_list"),
        StoreCode.Status => new(Revisions, Reads, StoreGrowth.None, Client, "status"),
        StoreCode.Tick => new(Revisions, Writes, StoreGrowth.None, Gateway, "tick"),
        StoreCode.GetRetention => new(Retention, Reads, StoreGrowth.None, Client, "retention"),
        StoreCode.SetRetention => new(Retention, Writes, StoreGrowth.None, Admin, "retention"),
        StoreCode.TrimVersions => new(Retention, Writes, StoreGrowth.None, Gateway, "trim"),
        StoreCode.BumpRevision => new(Retention, Writes, StoreGrowth.None, Admin, "bump_revision"),
        StoreCode.Keyed => new(PerKey, Writes, StoreGrowth.None, Gateway, "keyed"),
        StoreCode.ExpireKey => new(PerKey, Writes, StoreGrowth.None, Gateway, "expire"),
        StoreCode.RestoreEntries => new(PerKey, Writes, StoreGrowth.Data, Admin, "restore"),
        StoreCode.Large => new(LargeEntries, StoreAccess.Varies, StoreGrowth.Varies, Client, "large"),
        StoreCode.Extended => new(Extended, StoreAccess.Varies, StoreGrowth.Varies, Client, "extended"),
        StoreCode.ScanKeys => new(PerKey, Reads, StoreGrowth.None, Client, "scan"),
        StoreCode.EraseKeys => new(PerKey, Writes, StoreGrowth.None, Client, "erase_range"),
        StoreCode.None or StoreCode.RevisionFloor or StoreCode.CreationFloors or StoreCode.VersionLimit
            or StoreCode.Additions or StoreCode.StrictLeases => s_noCommand,
    };
#pragma warning restore CS8524

    private static StoreCommandInfo[] IndexByCode()
    {
        var entries = new StoreCommandInfo[byte.MaxValue + 1];
        Array.Fill(entries, s_noCommand);
        foreach (var code in Enum.GetValues<StoreCode>())
        {
            entries[(byte)code] = Describe(code);
        }

        return entries;
    }
}
