using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Paxi.Actors;
using Paxi.Actors.Administration;
using Paxi.Actors.Discovery;
using Paxi.Actors.Epochs;
using Paxi.Actors.Gateway;
using Paxi.Actors.Security;
using Paxi.Node.Common;
using Paxi.Node.UnversionedApi;
using static System.FormattableString;

namespace Paxi.Node.Administration;

/// <summary>A request to one replica with a result of type <typeparamref name="T"/>, for both transports.</summary>
/// <param name="Path">The REST path and query, escaped.</param>
/// <param name="Parse">Reads the body of a successful REST response. It returns null for an invalid one.</param>
/// <param name="OverRemote">Performs the request over Akka.Remote.</param>
/// <param name="Json">The body of a POST; null for a GET.</param>
internal sealed record AdminCall<T>(
    string Path, Func<string, T?> Parse, Func<RemoteAdmin, Task<T>> OverRemote, string? Json = null)
    where T : class;

/// <summary>The result of a request that a replica has taken, and whose effect a later read shows.</summary>
internal sealed record Accepted;

/// <param name="IsDone">Otherwise, the transfer may still complete.</param>
internal sealed record LeaderMove(bool IsDone, string Text);

/// <summary>
/// The requests that must work over either port. An embedded replica has no REST port, and with TLS, the Akka.Remote
/// port refuses a caller that has only a token.
/// </summary>
internal static class AdminCalls
{
    private static readonly JsonSerializerOptions s_json = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.SnakeCaseLower,
        TypeInfoResolver = JsonTypeInfoResolver.Combine(StatusJson.Default, new DefaultJsonTypeInfoResolver()),
    };

    public static AdminCall<NodeStatus> Status { get; } = new(
        "/status",
        static text =>
            FromJson<NodeStatus>(text) is { Id: not null, Members: not null, Roles: not null } status ? status : null,
        static async remote => NodeStatus.Of(await remote.AskAsync<StatusReport>(AdminOperation.ReadStatus)));

    public static AdminCall<Epoch> Members { get; } =
        new("/members", MembersLine.Parse, static async remote => (await remote.ReadEpochAsync()).Epoch);

    public static AdminCall<ClusterInfo> Configuration { get; } =
        new(ClusterInfoEndpoint.Path, ClusterInfo.Parse, static remote => Task.FromResult(remote.Info));

    public static AdminCall<PlacementStatus> Placement { get; } =
        new(PlacementEndpoint.ReadPath, PlacementStatus.Parse, static remote => remote.ReadPlacementAsync());

    public static AdminCall<Epoch> FinishUpgrade { get; } =
        ChangeEpoch("upgrade=finish", AdminOperation.FinishUpgrade, null) with { Json = "" };

    public static AdminCall<KeyOwner> Owner(string key) => new(
        $"/owner?key={Uri.EscapeDataString(key)}", FromJson<KeyOwner>,
        remote => remote.AskAsync<KeyOwner>(AdminOperation.ReadOwner, new OwnerRequest(Encoding.UTF8.GetBytes(key))));

    public static AdminCall<LossReport> Loss(ushort zone) => new(
        Invariant($"/members?lost={zone}"), static text => new LossReport(text),
        remote => remote.AskAsync<LossReport>(AdminOperation.ReadLoss, new LossQuery(zone)));

    public static AdminCall<Epoch> Remove(ReplicaId[] voters) =>
        ChangeEpoch($"remove={string.Join(',', voters)}", AdminOperation.ChangeMembers, new ChangeMembers([], voters));

    public static AdminCall<Epoch> RemoveLostZone(ushort zone, int lockSeconds) => ChangeEpoch(
        Invariant($"accept-loss={zone}&lock-ttl={lockSeconds}"), AdminOperation.RemoveLostZone,
        new RemoveLostZone(zone, TimeSpan.FromSeconds(lockSeconds)));

    /// <param name="read">The placement that the change replaces.</param>
    public static AdminCall<PlacementStatus> ChangePlacement(PlacementStatus read, Placement wanted) => new(
        Held(Invariant(
            $"{PlacementEndpoint.Parameter}={read.Epoch}&{PlacementEndpoint.DigestParameter}={read.Digest()}")),
        PlacementStatus.Parse, remote => remote.ChangePlacementAsync(read, wanted),
        JsonSerializer.Serialize(PlacementDocument.Of(wanted, read.Current.Read().Voters), PlacementDocument.Json));

    /// <param name="bytes">0 for each replica's default.</param>
    public static AdminCall<Accepted> ChangeQuota(long version, long bytes) => new(
        Invariant($"/{QuotaEndpoint.Path}?size={(bytes == 0 ? QuotaEndpoint.Default : bytes)}&version={version}"),
        static _ => new(), remote => remote.ChangeQuotaAsync(new ChangeQuota(version, bytes)));

    public static AdminCall<LeaderMove> TransferLeadership(ReplicaId target) => new(
        $"/members?{LeaderTransfer.Parameter}={target}",
        text => new(text.Trim() == LeaderTransfer.Success(target), text.Trim()),
        remote => remote.TransferLeadershipAsync(target));

    public static AdminCall<byte[][]> History(string key) => new(
        $"/history?key={KeyText.ForUrl(key)}",
        static text => FromJson<byte[][]>(text) is { } all && all.All(static one => one is not null) ? all : null,
        static _ => throw RemoteAdmin.NeedsRest());

    /// <param name="path">A route of <see cref="AdminEndpoint"/> with its query.</param>
    public static AdminCall<Accepted> Fault(string path) =>
        new(path, static _ => new(), static _ => throw RemoteAdmin.NeedsRest());

    private static AdminCall<Epoch> ChangeEpoch(string query, AdminOperation operation, object? change) =>
        new(Held(query), MembersLine.Parse, remote => remote.ChangeEpochAsync(operation, change));

    /// <summary>The path of a change that the replica answers only when it has ended.</summary>
    private static string Held(string query) => Invariant($"/members?{query}&wait={MembersEndpoint.MaxWaitSeconds}");

    private static T? FromJson<T>(string text)
        where T : class
    {
        try
        {
            return JsonSerializer.Deserialize<T>(text, s_json);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
