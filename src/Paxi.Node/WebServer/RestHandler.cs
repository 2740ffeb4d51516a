using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Security;
using Paxi.Actors.Store;
using Paxi.Node.Backups;
using Paxi.Node.Budgets;
using Paxi.Node.Common;
using Paxi.Node.HttpCommon;
using Paxi.Node.Live;
using Paxi.Node.Monitoring;
using Paxi.Node.UnversionedApi;
using Paxi.Node.VersionedApi;

namespace Paxi.Node.WebServer;

/// <summary>Checks the permissions of a REST request and routes it to its endpoint.</summary>
/// <param name="accessGuard">Null if access control is off.</param>
internal sealed class RestHandler(
    KeyValueEndpoint store, AdminEndpoint admin, MembersEndpoint members, OwnerEndpoint owner, StatusEndpoint status,
    BrowserGuard browserGuard, KeysEndpoint lists, QuotaEndpoint quota, PlacementEndpoint placement,
    FloorsEndpoint floors, AccessGuard? accessGuard)
{
    /// <summary>The REST API would ignore these headers of the versioned API, and report success.</summary>
    private static readonly string[] ApiHeaders = [HandleText.Header, WatchRoute.Header];

    /// <param name="client">Sends the commands of the store.</param>
    /// <param name="local">Sends a command to this replica only.</param>
    public static RestHandler Of(
        ReplicaAccess access, PaxiSettings settings, SendCommand client, SendCommand local, RestSecurity security,
        ReplicaMetrics metrics) => new(
        new KeyValueEndpoint(client, settings.ReadMode, ClusterOrder.HasSlots(settings.Algorithm))
        {
            Offered = KnownProtocols.Find(settings.Algorithm).Promises.ReadModes,
            Limits = KnownProtocols.Find(settings.Algorithm).Promises.OneLog ? EntryLimits.Extended : EntryLimits.Base,
        },
        new AdminEndpoint(access, local),
        new MembersEndpoint(access, MemberChanges.Follow(settings.Section, security.Access)),
        new OwnerEndpoint(access),
        new StatusEndpoint(access, metrics),
        BrowserGuard.Of(settings),
        new KeysEndpoint(access),
        new QuotaEndpoint(access, MemberChanges.Follow(settings.Section, security.Access)),
        new PlacementEndpoint(access, settings.Section, MemberChanges.Follow(settings.Section, security.Access)),
        new FloorsEndpoint(access, settings.Section),
        security.Guard);

    /// <summary>Set by a node before the first request.</summary>
    public ClusterInfoEndpoint? ClusterInfo { get; set; }

    /// <summary>Set by a node before the first request.</summary>
    public PageEndpoint? Page { get; set; }

    /// <summary>Set by a node before the first request.</summary>
    public BrowseEndpoint? Browse { get; set; }

    /// <summary>Set by a node before the first request.</summary>
    public JournalEndpoint? Journal { get; set; }

    /// <summary>Set by a node before the first request.</summary>
    public RangeSnapshotEndpoint? RangeSnapshots { get; set; }

    /// <summary>Set by a node before the first request.</summary>
    public ApiEndpoint? Api { get; set; }

    public async Task HandleAsync(HttpContext context)
    {
        Answers.Protect(context);
        var memory = ConnectionMemory.Of(context);
        memory?.BeginRequest(context.Request);
        try
        {
            await DispatchAsync(context);
            await ResponseBody.CompleteAsync(context);
        }
        catch (OverloadedException fault)
        {
            await Answers.OverloadedAsync(context, fault);
        }
        catch (Exception fault) when (fault is ConnectionResetException
            || (fault is OperationCanceledException or IOException && context.RequestAborted.IsCancellationRequested))
        {
            // The client disconnected. The replicas still complete a command that was already sent.
            context.Abort();
        }
        catch (IOException fault) when (!context.Response.HasStarted && BadBody.Of(fault) is { } bad)
        {
            // The body is too slow or malformed. Kestrel would log a stack trace for each such request.
            AccessGuard.Dismiss(context);
            await Answers.TextAsync(context, bad.Status, $"{bad.Reason}; nothing was done");
        }
        finally
        {
            memory?.EndRequest(isRefused: context.Response.Headers.Connection == "close"
                && context.Response.ContentLength is not > ConnectionMemory.UncountedBytes);
        }
    }

    private Task DispatchAsync(HttpContext context)
    {
        var target = context.Features.Get<IHttpRequestFeature>()!.RawTarget;
        var isValid = RestPath.TryParse(target, out var path);
        if (ApiVersion.Serves(isValid ? path.Segment : target))
        {
            ApiVersion.Confirm(context.Response);
        }

        if (!isValid)
        {
            if (accessGuard is not null)
            {
                AccessGuard.Dismiss(context);
            }

            return Answers.TextAsync(
                context, StatusCodes.Status400BadRequest, "the path must be / and a percent-encoded key");
        }

        var route = (Page is null ? null : PageEndpoint.RouteOf(context.Request, path)) ?? Routes.Of(path);
        return accessGuard is null
            ? ServeAsync(context, path, route, store, caller: null)
            : GuardAsync(context, path, route, accessGuard);
    }

    /// <summary>Authorizes the request before any of its body is read.</summary>
    private Task GuardAsync(HttpContext context, RestPath path, Route route, AccessGuard access)
    {
        var caller = access.Identify(context);
        if (Routes.Check(caller, route, context.Request.Method, path) is { } denial)
        {
            if (route is not (Route.Health or Route.Page))
            {
                return access.DenyAsync(context, caller, denial);
            }

            AccessGuard.Dismiss(context);
            return route == Route.Page ? PageFiles.SendAsync(context, path) : status.ProbeAsync(context);
        }

        access.Admit(context, caller!);
        var keys = caller!.May(Permissions.Read | Permissions.Write) ? store : store.For(caller, access);
        return ServeAsync(context, path, route, keys, caller);
    }

    /// <summary>Checks where a request comes from. Returns null if it may be served.</summary>
    /// <param name="caller">Null if access control is off.</param>
    private string? WhyForbidden(HttpContext context, Route route, Caller? caller)
    {
        var request = context.Request;
        if (caller is null
            && LocalCallers.WhyForbidden(context, AccessRules.Off, Routes.AnyOf(route, request.Method)) is { } remote)
        {
            return remote;
        }

        var administers =
            route is Route.Fault or Route.PageFault or Route.ChangeMembers or Route.ChangeQuota or Route.Journal;
        if (administers && browserGuard.RefuseChange(request) is { } fromPage)
        {
            return fromPage;
        }

        // A page that rebinds its name has no credentials. The live page must load before it can ask for them.
        var isAnonymous = caller is null || (caller.Name == Caller.AnonymousName && route != Route.Page);
        if (isAnonymous && browserGuard.RefuseHost(request, administers) is { } rebound)
        {
            return rebound;
        }

        return HttpMethods.IsPost(request.Method) ? BrowserGuard.RefuseWrite(request) : null;
    }

    private Task ServeAsync(HttpContext context, RestPath path, Route route, KeyValueEndpoint keys, Caller? caller)
    {
        if (WhyForbidden(context, route, caller) is { } refusal)
        {
            return Answers.TextAsync(context, StatusCodes.Status403Forbidden, refusal);
        }

        if (RequestModifiers.Refuse(context) is { } unsupported)
        {
            return Answers.TextAsync(context, unsupported.Status, unsupported.Reason);
        }

        return route switch
        {
            Route.Key or Route.Json when Array.Find(ApiHeaders, context.Request.Headers.ContainsKey) is { } header =>
                Answers.TextAsync(context, StatusCodes.Status400BadRequest,
                    $"the header {header} has no effect on a key of the REST API, so nothing was done; "
                    + "use a route below /v1/"),
            Route.Key => keys.HandleAsync(context, path),
            Route.Api => Api!.HandleAsync(context, path, caller, accessGuard),
            Route.Json => keys.PostJsonAsync(context),
            Route.Health or Route.Status => status.HandleAsync(context, path),
            Route.Members when ClusterInfo is not null && ClusterInfoEndpoint.Serves(context.Request, path) =>
                ClusterInfo.HandleAsync(context),
            Route.Members or Route.ChangeMembers when PlacementEndpoint.Serves(path) =>
                placement.HandleAsync(context, path),
            Route.Members or Route.ChangeMembers when FloorsEndpoint.Serves(path) => floors.HandleAsync(context, path),
            Route.Members or Route.ChangeMembers => members.HandleAsync(context, path),
            Route.ChangeQuota => quota.HandleAsync(context, path),
            Route.Keys => lists.HandleAsync(context, path),
            Route.RangeSnapshot => RangeSnapshots!.HandleAsync(context, path),
            Route.Journal => Journal!.HandleAsync(context, path),
            Route.Owner => owner.HandleAsync(context, path),
            Route.History or Route.Fault => admin.HandleAsync(context, path),
            Route.Page => PageFiles.SendAsync(context, path),
            Route.PageState => Page!.StateAsync(context, path),
            Route.PageKeys => Browse!.HandleAsync(context, path, caller),
            Route.PageFault => Page!.FaultAsync(context, path),
            _ => throw new ArgumentOutOfRangeException(nameof(route)),
        };
    }
}
