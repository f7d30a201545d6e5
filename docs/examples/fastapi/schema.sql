-- SPDX-License-Identifier: MIT
CREATE TABLE counts (id text PRIMARY KEY, words integer NOT NULL);
