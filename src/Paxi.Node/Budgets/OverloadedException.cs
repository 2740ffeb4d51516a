namespace Paxi.Node.Budgets;

/// <summary>Ends an HTTP request for which the replica has no room. The request has had no effect.</summary>
/// <param name="excess">The things of which the replica has too many.</param>
internal sealed class OverloadedException(string excess)
    : Exception($"the replica has too many {excess}; retry later, or use another replica");
