using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Paxi.Actors.Configuration;
using Paxi.Actors.Epochs;

namespace Paxi.Node.Rest;

/// <summary>Splits what belongs to the store from what belongs to the operator.</summary>
internal sealed class RestHandler(
    KeyValueEndpoint store, AdminEndpoint admin, MembersEndpoint members, OwnerEndpoint owner, StatusEndpoint status, BrowserGuard guard)
{
    /// <param name="access">The replica behind it.</param>
    /// <param name="settings">The deployment's.</param>
    /// <param name="client">Takes the commands of the store.</param>
    /// <param name="local">Asks this replica alone.</param>
    public static RestHandler Of(ReplicaAccess access, PaxiSettings settings, SendCommand client, SendCommand local) => new(
        new KeyValueEndpoint(client, settings.ReadMode, ClusterOrder.HasSlots(settings.Algorithm)),
        new AdminEndpoint(access, local),
        new MembersEndpoint(access, MemberChanges.Read(settings.Section)),
        new OwnerEndpoint(access),
        new StatusEndpoint(access),
        BrowserGuard.Of(settings));

    /// <summary>Set by a node before the first request.</summary>
    public HandoutEndpoint? Handout { get; set; }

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
    }

    private Task DispatchAsync(HttpContext context)
    {
        var target = context.Features.Get<IHttpRequestFeature>()!.RawTarget;
        if (!RestPath.TryParse(target, out var path))
        {
            return Answers.TextAsync(context, StatusCodes.Status400BadRequest, "the path must be / and a key in percent-encoded UTF-8");
        }

        var refusal = AdminEndpoint.Changes(path) || MembersEndpoint.Changes(path) ? guard.RefuseChange(context.Request)
            : HttpMethods.IsPost(context.Request.Method) ? BrowserGuard.RefuseWrite(context.Request)
            : null;
        if (refusal is not null)
        {
            return Answers.TextAsync(context, StatusCodes.Status403Forbidden, refusal);
        }

        if (path.Segment.Length == 0)
        {
            return store.PostJsonAsync(context);
        }

        if (StatusEndpoint.Serves(path.Segment))
        {
            return status.HandleAsync(context, path);
        }

        if (MembersEndpoint.Serves(path.Segment))
        {
            return Handout is not null && HandoutEndpoint.Serves(context.Request, path)
                ? Handout.HandleAsync(context)
                : members.HandleAsync(context, path);
        }

        if (OwnerEndpoint.Serves(path.Segment))
        {
            return owner.HandleAsync(context, path);
        }

        if (AdminEndpoint.Serves(path.Segment))
        {
            return admin.HandleAsync(context, path);
        }

        return store.HandleAsync(context, path);
    }
}
