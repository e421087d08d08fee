module.exports = { module, require, self: this };
