using Paxi.Actors.Security;
using Paxi.Actors.Store;
using Paxi.Node.Backups;
using Paxi.Node.HttpCommon;

namespace Paxi.Node.UnversionedApi;

/// <summary>The kind of a request. It selects both the permission and the endpoint, so the two always agree.</summary>
internal enum Route
{
    Key,
    Json,

    /// <summary>The versioned API, which has all paths below <c>/v1/</c>.</summary>
    Api,
    Health,
    Status,
    Members,
    ChangeMembers,
    ChangeQuota,
    Owner,
    History,
    Keys,
    RangeSnapshot,
    Journal,
    Fault,

    /// <summary>A static file of the live page. It needs no permission.</summary>
    Page,
    PageState,
    PageKeys,
    PageFault,
}

internal static class Routes
{
    public static Route Of(RestPath path) =>
        path.Segment.Length == 0 ? Route.Json
        : ApiVersion.Serves(path.Segment) ? Route.Api
        : StatusEndpoint.Serves(path.Segment) ? (path.Segment == "health" ? Route.Health : Route.Status)
        : MembersEndpoint.Serves(path.Segment) ? (MembersEndpoint.Changes(path) ? Route.ChangeMembers : Route.Members)
        : QuotaEndpoint.Serves(path) ? Route.ChangeQuota
        : OwnerEndpoint.Serves(path.Segment) ? Route.Owner
        : AdminEndpoint.Serves(path.Segment) ? (AdminEndpoint.Changes(path) ? Route.Fault : Route.History)
        : JournalEndpoint.Serves(path) ? Route.Journal
        : RangeSnapshotEndpoint.Serves(path) ? Route.RangeSnapshot
        : path.Segment == KeysEndpoint.Path ? Route.Keys
        : Route.Key;

    /// <summary>Returns null if the caller may use the route.</summary>
    /// <param name="caller">Null for an unknown token, which is always denied.</param>
    public static Denial? Check(Caller? caller, Route route, string method, RestPath path)
    {
        if (caller is { HasKeyGrants: true } && KeysRead(route, path) is { } range)
        {
            return new CommandAccess(caller).Check(new Scan(range));
        }

        // The endpoints of the store check each of their commands.
        var held = route is Route.Key or Route.Json or Route.Api or Route.Members
            ? caller?.PermissionsOnAnyKey
            : caller?.Permissions;
        var anyOf = AnyOf(route, method);
        return (held & anyOf) is null or Permissions.None ? Denial.OfAny(anyOf) : null;
    }

    /// <summary>The caller needs one of these permissions. A route that is not listed is always denied.</summary>
    public static Permissions AnyOf(Route route, string method) => route switch
    {
        Route.Key or Route.Api => Answers.IsGetOrHead(method) ? Permissions.Read : Permissions.Write,
        // The body determines which of the two is needed.
        Route.Json => Permissions.Read | Permissions.Write,
        Route.Health or Route.Status => Permissions.Read | Permissions.Monitor,
        Route.Owner or Route.History or Route.PageState => Permissions.Read,
        // Any user may list the members, because clients need them to find the cluster.
        Route.Members => Permissions.All | Permissions.Monitor,
        Route.Keys or Route.RangeSnapshot or Route.PageKeys => Permissions.Read,
        // A journal also has deleted values and the sessions of clients, which only replicas may see.
        Route.Journal => Permissions.Replicate,
        Route.ChangeMembers or Route.ChangeQuota => Permissions.Members,
        Route.Fault or Route.PageFault => Permissions.Faults,
        _ => Permissions.None,
    };

    /// <summary>The keys of a request that reveals nothing about other keys; otherwise null.</summary>
    private static KeyRange? KeysRead(Route route, RestPath path) => route switch
    {
        Route.Owner or Route.History when path.Parameter("key") is { } key => KeyRange.Of(key),
        Route.PageKeys when path.Parameter("prefix") is { } prefix => KeyRange.Prefix(prefix),
        Route.RangeSnapshot => RangeSnapshotEndpoint.Query(path)?.Range,
        _ => null,
    };
}
