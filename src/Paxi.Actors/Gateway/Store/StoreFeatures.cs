using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Replicas;
using Paxi.Actors.Store;

namespace Paxi.Actors.Gateway;

/// <summary>
/// Which features of the store a gateway may use, and how it encodes commands for them. The commands of clients and
/// the gateway's own follow the same rules.
/// </summary>
internal sealed class StoreFeatures(ReplicaContext context, IProtocol protocol)
{
    private const byte KernelTable = 0;

    /// <summary>The journal row in which earlier releases have stored the level that the voters agreed on.</summary>
    private static readonly byte[] s_agreedLevelKey = "store-consent"u8.ToArray();

    private readonly string _revisions = context.Settings.GetString("store.revisions");
    private readonly bool _hasKeyLogs = protocol.Promises.HasKeyLogs;

    /// <summary>The configured revision floor: a lower bound for revisions where each key has its own.</summary>
    public long Floor { get; } = context.Settings.GetLong(StoreBodies.RevisionFloorSetting);

    public bool AreOff => _revisions == "off";

    public bool BeginAtStart => _revisions == "on";

    /// <inheritdoc cref="StoreMonitor.AllowsRevisions"/>
    public bool AllowsRevisions => !AreOff || context.StoreMonitor is { AllowsRevisions: true };

    /// <summary>Whether plain writes are wrapped too, so that every key that is written has a revision.</summary>
    public bool CountsKeys => _hasKeyLogs && AllowsRevisions && IsStore;

    public bool IsStore
    {
        get
        {
            if (context.StoreMonitor is { IsStore: null })
            {
                // No role has made its state machine yet.
                _ = context.OwnStateMachine;
            }

            return context.StoreMonitor is { IsStore: true };
        }
    }

    /// <summary>
    /// The relatives of WPaxos that have no levels are upgraded all at once. In the other protocols without levels, an
    /// older replica may execute the command.
    /// </summary>
    private bool SupportsStrictLeases => protocol.Promises.HasLevels
        ? context.Epoch.Level >= Epoch.StrictLeasesLevel
        : protocol.Promises.LimitsVersions;

    /// <summary>
    /// Allows the roles every feature that the protocol has. With <c>store.revisions = off</c>, they get only those
    /// that are already enabled.
    /// </summary>
    /// <exception cref="Journal.JournalException">The journal is damaged.</exception>
    public void ReportToRoles() =>
        context.StoreMonitor?.Allow(AreOff ? ReadAgreedLevel() : protocol.Promises.StoreLevel);

    public byte[] MarkedBegin() => StoreBodies.MarkedBegin(
        context.Settings.GetSize("store.history-bytes") ?? StoreLimits.DefaultHistoryBytes,
        unchecked((long)(context.Epoch.Identity?.Id ?? 0)));

    public byte[] OnSingleKeys(ReadOnlyMemory<byte> command) => OnSingleKeys(command, wantsRevisions: false);

    /// <param name="wantsRevisions">Whether a transaction's sender can read the revision of each write.</param>
    public byte[] OnSingleKeys(ReadOnlyMemory<byte> command, bool wantsRevisions)
    {
        if (!CountsKeys)
        {
            return StoreBodies.Mark(command.Span);
        }

        var reports = wantsRevisions && context.Epoch.Level >= Epoch.WriteRevisionsLevel;
        var body = reports ? StoreBodies.ReportingRevisions(command.Span) : command.Span;
        var isStrict = SupportsStrictLeases && KeyLeases.DependsOnStrictLeases(StoreCommandReader.Read(command));
        return StoreBodies.Keyed(body, Floor, hasStrictLeases: isStrict);
    }

    private FeatureLevel ReadAgreedLevel() => context.Store.ReadDurable(KernelTable, s_agreedLevelKey).Take(1)
        .Where(static row => row.Key.AsSpan().SequenceEqual(s_agreedLevelKey))
        .Select(static row => row.Value is [var level] ? (FeatureLevel)level : FeatureLevel.Revisions)
        .FirstOrDefault();
}
