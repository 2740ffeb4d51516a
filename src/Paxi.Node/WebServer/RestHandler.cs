using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;
using Paxi.Actors.Security;
using Paxi.Node.Backups;
using Paxi.Node.Live;
using Paxi.Node.Monitoring;
using Paxi.Protocols;

namespace Paxi.Node.Rest;

/// <summary>Splits what belongs to the store from what belongs to the operator.</summary>
/// <param name="rights">Null when everybody may do everything.</param>
internal sealed class RestHandler(
    KeyValueEndpoint store, AdminEndpoint admin, MembersEndpoint members, OwnerEndpoint owner, StatusEndpoint status, BrowserGuard guard,
    KeysEndpoint lists, QuotaEndpoint quota, AccessGuard? rights)
{
    /// <param name="access">The replica behind it.</param>
    /// <param name="settings">The deployment's.</param>
    /// <param name="client">Takes the commands of the store.</param>
    /// <param name="local">Asks this replica alone.</param>
    /// <param name="security">Of the port.</param>
    /// <param name="metrics">Of the replica.</param>
    public static RestHandler Of(
        ReplicaAccess access, PaxiSettings settings, SendCommand client, SendCommand local, RestSecurity security, ReplicaMetrics metrics) => new(
        new KeyValueEndpoint(client, settings.ReadMode, ClusterOrder.HasSlots(settings.Algorithm))
        {
            Offered = ProtocolList.Find(settings.Algorithm).Promises.ReadModes,
        },
        new AdminEndpoint(access, local),
        new MembersEndpoint(access, MemberChanges.Read(settings.Section)),
        new OwnerEndpoint(access),
        new StatusEndpoint(access, metrics),
        BrowserGuard.Of(settings),
        new KeysEndpoint(access),
        new QuotaEndpoint(access, MemberChanges.Read(settings.Section)),
        security.Guard);

    /// <summary>Set by a node before the first request.</summary>
    public HandoutEndpoint? Handout { get; set; }

    /// <summary>The same.</summary>
    public PageEndpoint? Page { get; set; }

    /// <summary>The same.</summary>
    public JournalEndpoint? Journal { get; set; }

    /// <summary>The same.</summary>
    public FrozenEndpoint? Frozen { get; set; }

    public async Task HandleAsync(HttpContext context)
    {
        Answers.Protect(context);
        try
        {
            await DispatchAsync(context);
        }
        catch (Exception fault) when (fault is OperationCanceledException or ConnectionResetException or IOException && context.RequestAborted.IsCancellationRequested)
        {
            // The client went away. A command that was sent is finished by the replicas; nothing here waits for it any more.
        }
        catch (BadHttpRequestException fault) when (!context.Response.HasStarted)
        {
            // A body that is too slow or malformed. Kestrel would log a trace for each.
            AccessGuard.Dismiss(context);
            await Answers.TextAsync(context, fault.StatusCode, fault.StatusCode == StatusCodes.Status408RequestTimeout
                ? "the body came too slowly; nothing was done"
                : "the body is not as its headers say; nothing was done");
        }
    }

    private Task DispatchAsync(HttpContext context)
    {
        var target = context.Features.Get<IHttpRequestFeature>()!.RawTarget;
        if (!RestPath.TryParse(target, out var path))
        {
            if (rights is not null)
            {
                AccessGuard.Dismiss(context);
            }

            return Answers.TextAsync(context, StatusCodes.Status400BadRequest, "the path must be / and a key in percent-encoded UTF-8");
        }

        var route = (Page is null ? null : PageEndpoint.RouteOf(context.Request, path)) ?? Routes.Of(path);
        return rights is null ? ServeAsync(context, path, route, store) : GuardAsync(context, path, route, rights);
    }

    /// <summary>Nothing of a body is read before this lets the request through.</summary>
    private Task GuardAsync(HttpContext context, RestPath path, Route route, AccessGuard access)
    {
        var (caller, anyOf) = (access.Identify(context), Routes.AnyOf(route, context.Request.Method));
        if (caller is null || (caller.Rights & anyOf) == Rights.None)
        {
            if (route is not (Route.Health or Route.Page))
            {
                return access.DenyAsync(context, caller, anyOf);
            }

            AccessGuard.Dismiss(context);
            return route == Route.Page ? PageFiles.SendAsync(context, path) : status.ProbeAsync(context);
        }

        AccessGuard.Admit(context);
        return ServeAsync(context, path, route, caller.May(Rights.Read | Rights.Write) ? store : store.For(caller, access));
    }

    private Task ServeAsync(HttpContext context, RestPath path, Route route, KeyValueEndpoint keys)
    {
        var refusal = route is Route.Fault or Route.PageFault or Route.ChangeMembers or Route.ChangeQuota
            or Route.Journal
            ? guard.RefuseChange(context.Request)
            : HttpMethods.IsPost(context.Request.Method) ? BrowserGuard.RefuseWrite(context.Request)
            : null;
        return refusal is not null ? Answers.TextAsync(context, StatusCodes.Status403Forbidden, refusal) : route switch
        {
            Route.Key => keys.HandleAsync(context, path),
            Route.Json => keys.PostJsonAsync(context),
            Route.Health or Route.Status => status.HandleAsync(context, path),
            Route.Members when Handout is not null && HandoutEndpoint.Serves(context.Request, path) => Handout.HandleAsync(context),
            Route.Members or Route.ChangeMembers => members.HandleAsync(context, path),
            Route.ChangeQuota => quota.HandleAsync(context, path),
            Route.Keys => lists.HandleAsync(context, path),
            Route.Frozen => Frozen!.HandleAsync(context, path),
            Route.Journal => Journal!.HandleAsync(context, path),
            Route.Owner => owner.HandleAsync(context, path),
            Route.History or Route.Fault => admin.HandleAsync(context, path),
            Route.Page => PageFiles.SendAsync(context, path),
            Route.PageState => Page!.StateAsync(context, path),
            Route.PageFault => Page!.FaultAsync(context, path),
            _ => throw new ArgumentOutOfRangeException(nameof(route)),
        };
    }
}
